// A fake of Collabora Online. Its messages follow browser/src/map/handler/Map.WOPI.js and the
// handling of "saveas:" and "exportas:" in the Socket class of CollaboraOnline/online.

import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

const SCRIPT = `
  let isHostReady = false;
  const post = (MessageId, Values) => {
    if (!info.PostMessageOrigin) return;
    parent.postMessage(JSON.stringify({ MessageId, Values }), info.PostMessageOrigin);
  };
  addEventListener('message', async ({ data }) => {
    const { MessageId, Values } = JSON.parse(data);
    isHostReady ||= MessageId === 'Host_PostmessageReady';
    if (!isHostReady || MessageId !== 'Action_SaveAs' || !Values.Filename.includes('.')) return;
    const query = new URLSearchParams({ file, name: Values.Filename });
    const body = document.querySelector('textarea').value;
    const saved = await (await fetch('/save-as?' + query, { method: 'POST', body })).json();
    const isExport = /[.](pdf|epub)$/.test(Values.Filename);
    if (!isExport) file = saved.Url;
    const result = isExport ? { result: 'exportas' } : { fileName: saved.Name };
    if (Values.Notify) post('Action_Save_Resp', { success: true, ...result });
    document.querySelector('output').value = saved.Name;
  });
  post('App_LoadingStatus', { Status: 'Frame_Ready' });`;

async function respond(request: IncomingMessage): Promise<string> {
  const url = new URL(request.url ?? '', `http://${request.headers.host}`);
  const parameter = (name: string) => url.searchParams.get(name) ?? '';
  const body = await text(request);
  if (url.pathname === '/save-as') {
    const headers = {
      'X-WOPI-Override': 'PUT_RELATIVE',
      'X-WOPI-SuggestedTarget': parameter('name'),
    };
    return (await fetch(parameter('file'), { method: 'POST', headers, body })).text();
  }
  if (url.pathname !== '/edit') {
    const action = `<action name="edit" ext="odt" urlsrc="${url.origin}/edit?"/>`;
    return `<wopi-discovery><net-zone name="external-http">${action}</net-zone></wopi-discovery>`;
  }
  const token = new URLSearchParams(body).get('access_token');
  const wopiUrl = (path: string) => `${parameter('WOPISrc')}${path}?access_token=${token}`;
  const read = async (path: string) => (await fetch(wopiUrl(path))).text();
  return `<!doctype html><title>Editor</title>
    <button onclick="post('UI_SaveAs', {})">Save as</button>
    <button onclick="post('UI_SaveAs', { format: 'pdf' })">Export as PDF</button>
    <textarea>${await read('/contents')}</textarea><output></output>
    <script>let file = '${wopiUrl('')}'; const info = ${await read('')}; ${SCRIPT}</script>`;
}

/** Starts the editor, and returns the URL of its discovery document. */
export async function startCollabora(): Promise<string> {
  const server = createServer((request, response) => {
    void respond(request).then((body) => response.end(body));
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/discovery`;
}
