import { queryOptions, useQuery } from '@tanstack/react-query';

import { request } from '../api/client';
import { localContent } from './local';

/** Only the start of a longer file is shown. */
export const TEXT_BYTES_MAX = 512 << 10;

/** What a reader can choose if the detected encoding is wrong. */
export const ENCODINGS = (
  'utf-8 windows-1250 windows-1251 windows-1252 windows-1253 windows-1254 windows-1255 ' +
  'windows-1256 windows-1257 windows-1258 windows-874 iso-8859-2 iso-8859-15 koi8-u ibm866 ' +
  'macintosh gbk big5 shift_jis euc-jp euc-kr'
).split(' ');

export function inlineUrl(url: string): string {
  if (localContent(url)) return url;
  return `${url}${url.includes('?') ? '&' : '?'}disposition=inline`;
}

async function fetchText(url: string) {
  const local = localContent(url);
  const response = local ? new Response(local.file) : await request(inlineUrl(url));
  const reader = response.body?.getReader();
  const parts: Uint8Array<ArrayBuffer>[] = [];
  let size = 0;
  // A range request would fail for an empty file, so the download is cancelled instead.
  while (reader && size <= TEXT_BYTES_MAX) {
    const { value } = await reader.read();
    if (!value) break;
    parts.push(value);
    size += value.length;
  }
  await reader?.cancel();
  const bytes = new Uint8Array(await new Blob(parts).slice(0, TEXT_BYTES_MAX).arrayBuffer());
  const isTruncated = size > TEXT_BYTES_MAX;
  // The server names none for binary data, or for a media type such as that of a video.
  const named = local?.encoding ?? response.headers.get('x-text-encoding') ?? 'utf-8';
  const encoding = bytes.includes(0) && !named.startsWith('utf-16') ? null : named;
  const decode = (label: string) => new TextDecoder(label).decode(bytes, { stream: isTruncated });
  return { text: encoding && decode(encoding), bytes, encoding, decode, isTruncated };
}

/** Loads the start of a file as text. The content behind `url` must not change. */
export function textQuery(url: string) {
  return queryOptions({
    queryKey: ['text', url],
    queryFn: () => fetchText(url),
    staleTime: Infinity,
    // Each opening needs a request, which the audit log records.
    gcTime: 0,
  });
}

export function useText(url: string) {
  return useQuery(textQuery(url));
}
