// Loads the editor, and implements the host's side of Collabora's postMessage API.

const launch = document.querySelector('form[target="editor"]');
const frame = document.querySelector('iframe');
const dialog = document.querySelector('dialog');
const input = dialog.querySelector('input');
const editorOrigin = new URL(launch.action).origin;
const EXPORT_FORMATS = ['pdf', 'epub'];

/** The extension that the open dialog's file gets. The editor derives the format from it. */
let suffix = '';

function send(MessageId, Values = {}) {
  const message = JSON.stringify({ MessageId, SendTime: Date.now(), Values });
  frame.contentWindow.postMessage(message, editorOrigin);
}

function askForName(format) {
  const [, stem, extension] = /^(.*)\.([^.]*)$/s.exec(frame.title) ?? ['', frame.title, ''];
  suffix = `.${format || extension}`.toLowerCase();
  const isExport = EXPORT_FORMATS.includes(format);
  const heading = dialog.querySelector('h1');
  heading.textContent = heading.dataset[isExport ? 'export' : 'save'];
  input.value = stem + suffix;
  input.setCustomValidity('');
  if (!dialog.open) dialog.showModal();
  input.setSelectionRange(0, stem.length);
}

/** The editor has switched to the copy, so a reload must open that too. */
function followCopy(name) {
  frame.title = name;
  document.title = `${name} · ScaiDrive`;
  history.replaceState(null, '', `?${new URLSearchParams({ saved_as: name })}`);
}

function parse(data) {
  try {
    return JSON.parse(data) ?? {};
  } catch {
    return {};
  }
}

addEventListener('message', (event) => {
  if (event.source !== frame.contentWindow || event.origin !== editorOrigin) return;
  const { MessageId: id, Values: values } = parse(event.data);
  // The editor ignores actions until the host has said that it is ready.
  if (id === 'App_LoadingStatus') send('Host_PostmessageReady');
  if (id === 'UI_SaveAs') askForName(values?.format);
  if (id === 'Action_Save_Resp' && values?.success && values.fileName) followCopy(values.fileName);
});

input.addEventListener('input', () => {
  const isValid = input.value.trim() && !/[/\\:*?"<>|]/.test(input.value);
  input.setCustomValidity(isValid ? '' : input.dataset.invalid);
});

dialog.addEventListener('submit', () => {
  const name = input.value.trim();
  const stem = name.toLowerCase().endsWith(suffix) ? name.slice(0, -suffix.length) : name;
  send('Action_SaveAs', { Filename: stem + suffix, Notify: true });
});
dialog.addEventListener('close', () => send('Grab_Focus'));
dialog.querySelector('#cancel').addEventListener('click', () => dialog.close());

launch.submit();
