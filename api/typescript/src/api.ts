// Every operation of the API, typed from the OpenAPI document.
import { rows } from './listings.js';
import { segment } from './segment.js';
import {
  type Connection,
  encodeQuery,
  readJson,
  type SendOptions,
  type Transport,
  transportOf,
} from './transport.js';
import type { Binary, paths } from './types.js';

type Method = 'get' | 'put' | 'post' | 'patch' | 'delete';
type Nothing = Record<never, never>;

/** The paths that have an operation with this method. */
export type PathsWith<M extends Method> = {
  [Path in keyof paths]: paths[Path] extends Record<M, object> ? Path : never;
}[keyof paths];

type BodyOf<Content> = Content extends { 'application/json': infer Body }
  ? Body
  : Content extends { 'multipart/form-data': infer Body }
    ? Body | FormData
    : Content extends { 'application/x-www-form-urlencoded': infer Body }
      ? Body
      : Binary;

type BodyOption<Operation> = Operation extends { requestBody: { content: infer Content } }
  ? { body: BodyOf<Content> }
  : Operation extends { requestBody?: undefined }
    ? { body?: never }
    : Operation extends { requestBody?: { content: infer Content } }
      ? { body?: BodyOf<Content> }
      : never;

type ParamsOption<Operation> = Operation extends { parameters: infer Params }
  ? Nothing extends Params
    ? { params?: Params }
    : { params: Params }
  : never;

type Success<Operation> = Operation extends { responses: infer Responses }
  ? Responses[keyof Responses & (200 | 201 | 202 | 204 | 206)]
  : never;

type JsonOf<Reply> = Reply extends { content: { 'application/json': infer Body } }
  ? Body
  : Reply extends { content: object }
    ? never
    : undefined;

/** The JSON that an operation returns. */
export type ResultOf<Operation> = JsonOf<Success<Operation>>;

interface Parsed<Operation> {
  json: ResultOf<Operation>;
  text: string;
  blob: Blob;
  arrayBuffer: ArrayBuffer;
  stream: ReadableStream<Uint8Array>;
}

type ParseAs = keyof Parsed<unknown>;

/** An operation that returns no JSON needs `parseAs`. */
type ParseOption<Operation, As> = [ResultOf<Operation>] extends [never]
  ? { parseAs: Exclude<ParseAs, 'json'> & As }
  : { parseAs?: As };

type Common = Pick<SendOptions, 'headers' | 'signal' | 'retry' | 'cache' | 'onUploadProgress'>;
type Options<Operation> = Common & ParamsOption<Operation> & BodyOption<Operation>;
type Arguments<All> = Nothing extends All ? [options?: All] : [options: All];

type Call<M extends Method> = <Path extends PathsWith<M>, As extends ParseAs = 'json'>(
  path: Path,
  ...options: Arguments<Options<paths[Path][M]> & ParseOption<paths[Path][M], As>>
) => Promise<{ data: Parsed<paths[Path][M]>[As]; response: Response }>;

/** A failure throws. After a 304, which only a conditional request gets, `data` is empty. */
export interface Api {
  GET: Call<'get'>;
  PUT: Call<'put'>;
  POST: Call<'post'>;
  PATCH: Call<'patch'>;
  DELETE: Call<'delete'>;
}

type PageOf<Path extends keyof paths> = ResultOf<paths[Path]['get']>;
type QueryOf<Operation> = Operation extends { parameters: { query?: infer Query } } ? Query : never;
type Has<T, Names> = [keyof NonNullable<T> & Names] extends [never] ? false : true;

/** The paths of lists that come in pages. */
export type ListPath = {
  [Path in PathsWith<'get'>]: [
    Has<QueryOf<paths[Path]['get']>, 'offset' | 'cursor'>,
    Has<PageOf<Path>, 'total' | 'next_cursor'>,
  ] extends [true, true]
    ? Path
    : never;
}[PathsWith<'get'>];

type ListName<Page> = {
  [Name in keyof Page]-?: Page[Name] extends unknown[] ? Name : never;
}[keyof Page];

export type Paginate = <Path extends ListPath, Name extends ListName<PageOf<Path>>>(
  path: Path,
  list: Name,
  ...options: Arguments<Options<paths[Path]['get']>>
) => AsyncGenerator<PageOf<Path>[Name] extends (infer Row)[] ? Row : never, void>;

type Values = Record<string, unknown>;

interface Untyped extends Common {
  params?: { path?: Values; query?: Values; header?: Values };
  body?: unknown;
  parseAs?: ParseAs;
}

/** The operations that take forms. */
export const FORM_PATHS = [
  '/api/v1/archive',
  '/api/v1/auth/device',
  '/api/v1/auth/revoke',
  '/api/v1/auth/token',
];

function fillPath(template: string, values: Values = {}): string {
  return template.replace(/\{(\w+)\}/g, (_, name: string) => {
    const value = values[name];
    if (typeof value === 'string' || typeof value === 'number') return segment(String(value));
    throw new TypeError(`${template} needs \`params.path.${name}\` as a string or number`);
  });
}

/** Turns an object that holds files into a multipart form, with the files last. */
function encodeForm(template: string, body: unknown): unknown {
  if (!body || Object.getPrototypeOf(body) !== Object.prototype) return body;
  if (FORM_PATHS.includes(template)) return encodeQuery(body);
  const fields = Object.entries(body as Values).filter(([, value]) => value != null);
  const files = fields.filter(([, value]) => [value].flat()[0] instanceof Blob);
  if (files.length === 0) return body;
  const form = new FormData();
  for (const [name, value] of fields.filter((field) => !files.includes(field)))
    form.append(name, typeof value === 'string' ? value : JSON.stringify(value));
  for (const [name, value] of files)
    for (const file of [value].flat()) form.append(name, file as Blob);
  return form;
}

function sendOptions(template: string, { params, body, parseAs, ...rest }: Untyped): SendOptions {
  const query = params?.query;
  return {
    ...rest,
    isFromRoot: true,
    query,
    headers: { ...Object.fromEntries(encodeQuery(params?.header)), ...rest.headers },
    body: encodeForm(template, body),
    waitMs: Number(query?.wait_ms ?? Number(query?.wait ?? 0) * 1000),
    stream: parseAs === 'stream',
  };
}

async function call(transport: Transport, method: string, template: string, options: Untyped = {}) {
  const path = fillPath(template, options.params?.path);
  const response = await transport.send(method, path, sendOptions(template, options));
  const { parseAs = 'json' } = options;
  if (parseAs === 'json') return { data: await readJson(response, transport.url), response };
  if (parseAs === 'stream') return { data: response.body ?? new Blob([]).stream(), response };
  return { data: await response[parseAs](), response };
}

/** Returns the typed operations, as in `await api.GET('/api/v1/users/me')`. */
export function createApi(connection: Connection): Api {
  const transport = transportOf(connection);
  const methods = ['GET', 'PUT', 'POST', 'PATCH', 'DELETE'].map((method) => [
    method,
    (template: string, options?: Untyped) => call(transport, method, template, options),
  ]);
  return Object.fromEntries(methods) as Api;
}

export function createPaginate(transport: Transport): Paginate {
  const paginate = (template: string, list: string, options: Untyped = {}) =>
    rows(transport, fillPath(template, options.params?.path), list, sendOptions(template, options));
  return paginate as unknown as Paginate;
}
