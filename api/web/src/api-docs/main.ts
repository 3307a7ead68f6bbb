// The API reference at /api/docs.

import '../styles/tokens.css';
import 'swagger-ui-dist/swagger-ui.css';
import './api-docs.css';

import type { SwaggerRequest, SwaggerUIBundle as SwaggerUI } from 'swagger-ui-dist';
// Copied as it is: bundling it again would double the time of the build.
import bundleUrl from 'swagger-ui-dist/swagger-ui-bundle.js?url';

import { BASE } from '../api/base';
import { apiDocsText as text } from '../messages';

declare const SwaggerUIBundle: SwaggerUI;

const header = document.querySelector('header');

function element<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  properties: Partial<HTMLElementTagNameMap[Tag]>,
) {
  return Object.assign(document.createElement(tag), properties);
}

/** The server also renews the session's cookies in this request. */
async function isSignedIn(): Promise<boolean> {
  const response = await fetch(`${BASE}/api/v1/auth/session`).catch(() => undefined);
  return response?.ok === true && ((await response.json()) as { signed_in: boolean }).signed_in;
}

interface Call extends SwaggerRequest {
  url: string;
  headers: Record<string, string>;
  loadSpec?: boolean;
}

/** A pasted token is used alone. Without one, the call uses the session of the web app. */
async function authenticate(call: Call): Promise<Call> {
  // The document's paths start at the root of the host.
  if (!call.loadSpec) call.url = call.url.replace(location.origin, location.origin + BASE);
  if ('Authorization' in call.headers) call.credentials = 'omit';
  else if (!call.loadSpec && (await isSignedIn())) call.headers['X-Requested-With'] = 'ScaiDrive';
  return call;
}

function showReference(): void {
  SwaggerUIBundle({
    url: `${BASE}/api/v1/openapi.json`,
    dom_id: '#reference',
    docExpansion: 'none',
    defaultModelsExpandDepth: -1,
    displayRequestDuration: true,
    tryItOutEnabled: true,
    // Its colours lack contrast, and it is slow on large responses.
    syntaxHighlight: false,
    tagsSorter: 'alpha',
    // The default is a service on another host.
    validatorUrl: null,
    requestInterceptor: (call) => authenticate(call as Call),
  });
}

/** Attributes that Swagger UI's markup lacks for screen readers and keyboards, by selector. */
const ACCESSIBILITY: Record<string, Record<string, string>> = {
  '.information-container': { role: 'region', 'aria-label': text.introduction },
  '.scheme-container': { role: 'region', 'aria-label': text.authorization },
  '.close-modal': { 'aria-label': text.close },
  '#servers': { 'aria-label': text.server },
  'textarea.body-param__text': { 'aria-label': text.requestBody },
  'h3.opblock-tag': { 'aria-level': '2' },
  '.opblock h4': { 'aria-level': '3' },
  '.opblock h5': { 'aria-level': '4' },
  '.modal-ux h3': { 'aria-level': '2' },
  '.modal-ux h4': { 'aria-level': '3' },
  'pre.microlight, pre.curl': { tabindex: '0' },
  'table[role=region]': { role: 'table' },
};

new MutationObserver(() => {
  for (const [selector, attributes] of Object.entries(ACCESSIBILITY)) {
    for (const found of document.querySelectorAll(selector)) {
      for (const [name, value] of Object.entries(attributes)) found.setAttribute(name, value);
    }
  }
}).observe(document.body, { childList: true, subtree: true });

const dark = matchMedia('(prefers-color-scheme: dark)');
const followScheme = () => document.documentElement.classList.toggle('dark-mode', dark.matches);
dark.addEventListener('change', followScheme);
followScheme();

const onerror = () => document.querySelector('#reference')?.replaceChildren(text.loadFailed);
document.head.append(element('script', { src: bundleUrl, onload: showReference, onerror }));

void isSignedIn().then((signedIn) => {
  const link = signedIn
    ? { href: `${BASE}/`, textContent: text.backToApp }
    : {
        href: `${BASE}/api/v1/auth/session/start?return_to=${BASE}/api/docs`,
        textContent: text.signIn,
      };
  const textContent = signedIn ? text.signedIn : text.signedOut;
  header?.append(element('p', { textContent }), element('a', link));
});
