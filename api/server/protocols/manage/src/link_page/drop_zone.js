
// Enhances a drop zone with progress, folders and batches. It follows `script.js` in one module.
//
// Opening a file or reading its size waits for the disk. So chosen files wait in `queue` untouched,
// and become requests only as fast as they can be sent.

const REQUESTS_AT_ONCE = 3;
/** Files up to this size travel together. */
const SMALL_BYTES_MAX = 1 << 20;
const BATCH_FILES_MAX = 200;
const BATCH_BYTES_MAX = 8 << 20;
/** A request without progress for this long is sent again once, and then fails. */
const STALL_MS = 120_000;
/** Later files of a selection share a row for each request, unless they are refused. */
const OWN_ROWS_MAX = 100;
const REFUSED_ROWS_MAX = 500;
const NAMES_SHOWN_MAX = 5;
/** RFC 3339 has no later year than 9999. */
const TIME_MAX = Date.UTC(10000, 0) - 1;
/** The same upload would be refused again: the link is gone, or the file is not acceptable. */
const FINAL_CODES = ["NOT_FOUND", "PAYLOAD_TOO_LARGE", "VALIDATION"];
/** Finds the part of a path that the server has refused. It never refuses a name itself. */
const BAD_CHARACTERS = /[\p{Cc}\\:*?"<>|]|[ .]+$/gu;
const DEVICE_NAME = /^(con|prn|aux|nul|com\d|lpt\d)(?=\.|$)/i;
const NAME_BYTES_MAX = 255;

/**
 * @typedef {object} Selection What one drop or dialog has brought.
 * @property {string} key Keeps its folders together.
 * @property {string} [sender]
 * @property {string} [answer]
 * @property {number} count
 * @property {Map<string, string>} renamed New names, by the path that was refused.
 * @property {Map<string, Upload[]>} unnamed The uploads that wait for one, by that path.
 *
 * @typedef {object} Upload A file, or without `file` and `entry` an empty folder.
 * @property {string} path
 * @property {Selection} selection
 * @property {File} [file]
 * @property {FileSystemFileEntry} [entry] A dropped file that is not opened yet.
 * @property {HTMLElement} [row]
 *
 * @typedef {object} Parcel The uploads of one request. A retry repeats it with the same key.
 * @property {string} key
 * @property {Upload[]} uploads
 * @property {boolean} isBatch
 * @property {HTMLElement} [row] Stands for the uploads that have none.
 * @property {boolean} [hasStalled]
 */

const form = document.querySelector("#drop-form");
const messages = JSON.parse(form.dataset.text);
const sender = form.querySelector("#sender");
const answer = form.querySelector("#answer");
const fileInput = form.querySelector("#files");
const folderInput = form.querySelector("#folder");
const zone = form.querySelector(".drop-zone");
const submit = zone.querySelector("button");
const list = document.querySelector(".uploads");
const statusLine = document.querySelector("#upload-status");
const extensions = fileInput.accept.toLowerCase().split(",").filter(Boolean);
const sizeMax = Number(form.dataset.sizeMax ?? Infinity);
const systemNames = form.dataset.systemNames.split("/").map((pattern) => pattern.split("*"));

/** @type {Upload[]} */
const queue = [];
/** @type {Parcel[]} */
const parcels = [];
/** What Retry repeats: one outage or full quota fails many files. */
const retries = [];
const leftOut = new Set();
const counts = { running: 0, reading: 0, received: 0, total: 0, refusedRows: 0, unlisted: 0 };
let isPacking = false;
/** The visitor is typing a name or an answer, of which no request may take a part. */
let isAsking = false;
/** False while the cluster is being upgraded. */
let takesBatches = true;

/** Fills the `{placeholders}` of a message. */
function fill(message, values) {
  return message.replace(/\{(\w+)\}/g, (_, name) => values[name].toLocaleString(locale));
}

/** @param {number} bytes */
function formatSize(bytes) {
  const units = (lang === "fr" ? "o ko Mo Go To Po" : "B kB MB GB TB PB").split(" ");
  let value = bytes;
  for (; Math.round(value) >= 1000 && units.length > 1; units.shift()) value /= 1000;
  const maximumFractionDigits = value < 100 ? 1 : 0;
  return `${value.toLocaleString(locale, { maximumFractionDigits })} ${units[0]}`;
}

function randomKey() {
  return crypto.getRandomValues(new Uint32Array(4)).join("-").padEnd(16, "-");
}

// Rows

function createRow(name) {
  const row = document.querySelector("#upload-row").content.firstElementChild.cloneNode(true);
  row.querySelector("bdi").textContent = name;
  list.append(row);
  return row;
}

function show(row, state, text, action) {
  if (!row) return;
  row.className = state;
  row.querySelector(".state").textContent = text;
  row.querySelector("progress").hidden = state !== "sending";
  for (const mark of row.querySelectorAll("[data-state]")) {
    mark.hidden = !mark.dataset.state.includes(state);
  }
  const button = row.querySelector("button");
  button.hidden = !action;
  button.textContent = action?.label ?? "";
  button.onclick = action?.run ?? null;
}

/** @param {Upload} upload */
function describe({ row, path, file, entry }) {
  if (!row) return;
  row.querySelector("bdi").textContent = path;
  const size = file ? formatSize(file.size) : entry ? "" : messages.emptyFolder;
  row.querySelector(".size").textContent = size;
}

/** @param {Parcel} parcel */
function rowsOf(parcel) {
  const others = parcel.uploads.filter(({ row }) => !row);
  if (others.length > 0 && !parcel.row) {
    const [name, count] = [others[0].path, others.length - 1];
    parcel.row = createRow(count > 0 ? fill(messages.several, { name, count }) : name);
  }
  return [parcel.row, ...parcel.uploads.map(({ row }) => row)].filter(Boolean);
}

function showTotals() {
  const { received, total, unlisted } = counts;
  const summary = total === 1 ? messages.summaryOne : messages.summary;
  if (total > 0) statusLine.textContent = fill(summary, { received, total });
  const names = [...leftOut].slice(0, NAMES_SHOWN_MAX);
  if (leftOut.size > names.length) names.push("…");
  const note = names.length > 0 ? fill(messages.leftOut, { names: names.join(", ") }) : "";
  // A screen reader would repeat an unchanged text.
  const noteLine = document.querySelector("#left-out");
  if (noteLine.textContent !== note) noteLine.textContent = note;
  const rest = unlisted > 0 ? fill(messages.unlisted, { count: unlisted }) : "";
  document.querySelector("#unlisted").textContent = rest;
}

// Failures

function describeField({ loc, msg }) {
  if (/^(this|the) /.test(msg)) return `T${msg.slice(1)}.`;
  return `The ${String(loc.at(-1)).replace("_", " ")} ${msg}.`;
}

function failureMessage(error, detail) {
  const translated = messages.errors[error?.code];
  if (translated) return translated;
  if (Array.isArray(detail)) return detail.map(describeField).join(" ");
  return detail ?? messages.interrupted;
}

const retryAll = {
  label: messages.retry,
  run() {
    for (const retry of retries.splice(0)) retry();
    proceed();
  },
};

/** @param {Upload} upload */
function requeue(upload) {
  show(upload.row, "waiting", messages.waiting);
  queue.push(upload);
}

/** @param {Parcel} parcel */
function resend(parcel) {
  for (const row of rowsOf(parcel)) show(row, "waiting", messages.waiting);
  parcels.push(parcel);
}

/** Reports a file that the server has certainly not stored. */
function refuse(upload, message, canRetry) {
  if (!upload.row && counts.refusedRows++ < REFUSED_ROWS_MAX) upload.row = createRow(upload.path);
  const unlisted = upload.row ? 0 : 1;
  counts.unlisted += unlisted;
  describe(upload);
  show(upload.row, "failed", message, canRetry ? retryAll : undefined);
  if (!canRetry) return;
  retries.push(() => {
    counts.unlisted -= unlisted;
    requeue(upload);
  });
}

function suggestName(name) {
  const plain = name.replace(BAD_CHARACTERS, "_").replace(DEVICE_NAME, "$&_");
  const isLong = new TextEncoder().encode(plain).length > NAME_BYTES_MAX;
  return isLong ? [...plain].slice(0, 50).join("") + (/\.\w{1,10}$/.exec(plain)?.[0] ?? "") : plain;
}

/** Returns the path with the names that the visitor has changed. */
function renamedPath({ path, selection }) {
  if (selection.renamed.size === 0) return path;
  return path.split("/").reduce((above, name) => {
    const start = above ? `${above}/` : "";
    let current = name;
    // A new name can be refused too.
    for (const seen = new Set(); !seen.has(current); ) {
      seen.add(current);
      current = selection.renamed.get(start + current) ?? current;
    }
    return start + current;
  }, "");
}

/** Asks for another name, once for all files below a folder whose name is refused. */
function offerRename(upload) {
  if (renamedPath(upload) !== upload.path) return requeue(upload);
  const { selection } = upload;
  const names = upload.path.split("/");
  const found = names.findIndex((name) => suggestName(name) !== name);
  const at = found < 0 ? names.length - 1 : found;
  const [name, path] = [names[at], names.slice(0, at + 1).join("/")];
  if (selection.unnamed.has(path)) {
    upload.row?.remove();
    upload.row = undefined;
    return void selection.unnamed.get(path).push(upload);
  }
  selection.unnamed.set(path, [upload]);
  const row = (upload.row ??= createRow(path));
  row.querySelector("bdi").textContent = path;
  const isFolder = at < names.length - 1 || !upload.file;
  if (isFolder) row.querySelector(".size").textContent = "";
  const problem = fill(isFolder ? messages.folderName : messages.fileName, { name });
  const renameForm = row.querySelector("form");
  const field = renameForm.querySelector("input");
  const run = () => {
    show(row, "failed", `${problem} ${messages.nameAdvice}`);
    renameForm.hidden = false;
    field.value = suggestName(name);
    field.focus();
  };
  show(row, "failed", problem, { label: messages.rename, run });
  renameForm.onsubmit = (event) => {
    event.preventDefault();
    const chosen = field.value.trim().replaceAll("/", "_");
    if (!chosen || chosen === name || isSystemName(chosen)) return;
    renameForm.hidden = true;
    selection.renamed.set(path, chosen);
    selection.unnamed.get(path).forEach(requeue);
    selection.unnamed.delete(path);
    proceed();
  };
}

/** Shows the server's decision on one upload. */
function settle(upload, error, detail = error?.detail) {
  if (!error) {
    counts.received += 1;
    show(upload.row, "received", messages.received);
  } else if (error.reason === "invalid_name") offerRename(upload);
  else refuse(upload, failureMessage(error, detail), !FINAL_CODES.includes(error.code));
}

/** Reports a request that may have arrived, and so can only be repeated as it was. */
function fail(parcel, message) {
  for (const row of rowsOf(parcel)) show(row, "failed", message, retryAll);
  retries.push(() => resend(parcel));
}

/** Browsers report a file that cannot be read as a network error of its whole request. */
async function onNetworkError(parcel) {
  const read = ({ file }) =>
    (file?.size > SMALL_BYTES_MAX ? file.slice(0, 1) : file)?.arrayBuffer();
  const reads = await Promise.allSettled(parcel.uploads.map(read));
  const unreadable = parcel.uploads.filter((_, at) => reads[at].status === "rejected");
  if (unreadable.length === 0) return fail(parcel, messages.interrupted);
  parcel.row?.remove();
  for (const upload of unreadable) refuse(upload, messages.unreadableFile, false);
  const uploads = parcel.uploads.filter((upload) => !unreadable.includes(upload));
  if (uploads.length > 0) resend({ ...parcel, uploads, row: undefined });
}

/** @param {XMLHttpRequest} request */
function onResponse(parcel, { status, response }) {
  const { uploads, isBatch } = parcel;
  const { error, detail, results } = response ?? {};
  const { selection } = uploads[0];
  // A name or an answer that was refused must not stay with the retry.
  const field = ["sender_name", "answer"].find((name) => detail?.[0]?.loc?.includes(name));
  if (field) selection[field === "answer" ? "answer" : "sender"] = undefined;
  const isReceived = isBatch ? results?.length === uploads.length : status === 201;
  const isTooEarly = isBatch && error?.reason === "upgrade_pending";
  // A proxy's limit on bodies can be below the size of a batch.
  const isTooLarge = status === 413 && uploads.length > 1;
  const isFinal = !field && (FINAL_CODES.includes(error?.code) || status === 413);
  if (!isReceived && !isTooEarly && !isFinal) return fail(parcel, failureMessage(error, detail));
  parcel.row?.remove();
  if (isTooEarly || isTooLarge) {
    takesBatches = false;
    uploads.forEach(requeue);
  } else if (isReceived) uploads.forEach((upload, at) => settle(upload, results?.[at].error));
  else if (error) for (const upload of uploads) settle(upload, error, detail);
  else for (const upload of uploads) refuse(upload, messages.tooLarge, false);
}

// Requests

function modifiedAt({ lastModified }) {
  const isValid = lastModified >= 0 && lastModified <= TIME_MAX;
  return isValid ? new Date(lastModified).toISOString() : undefined;
}

/** @param {Parcel} parcel */
function bodyOf({ uploads, isBatch }) {
  const [{ selection, path, file }] = uploads;
  const body = new FormData();
  // The server keeps a selection's folders together only under one name.
  body.append("sender_name", (selection.sender ??= sender.value));
  if (answer) body.append("answer", (selection.answer ??= answer.value));
  body.append("batch", selection.key);
  if (isBatch) {
    const items = uploads.map((it) => ({ path: it.path, client_modified_at: modifiedAt(it.file) }));
    body.append("items", JSON.stringify(items));
    for (const upload of uploads) body.append("content", upload.file, "content");
  } else if (file) {
    if (modifiedAt(file)) body.append("client_modified_at", modifiedAt(file));
    body.append("nested_file", file, path);
  } else body.append("folder", path);
  return body;
}

/** Resolves when the request has ended and its rows show the result. */
async function send(parcel) {
  const request = new XMLHttpRequest();
  const rows = rowsOf(parcel);
  const cancel = { label: messages.cancel, run: () => request.abort() };
  for (const row of rows) {
    row.querySelector("progress").value = 0;
    show(row, "sending", messages.uploading, cancel);
  }
  // Chromium can lose a request without an error when a proxy retires an HTTP/2 connection.
  let isStalled = false;
  const giveUp = () => {
    isStalled = true;
    request.abort();
  };
  let stall = setTimeout(giveUp, STALL_MS);
  request.upload.onprogress = ({ loaded, total }) => {
    clearTimeout(stall);
    stall = setTimeout(giveUp, STALL_MS);
    const text = fill(messages.progress, { percent: Math.floor((100 * loaded) / total) });
    for (const row of rows) {
      row.querySelector("progress").value = loaded / total;
      row.querySelector(".state").textContent = text;
    }
  };
  request.open("POST", form.dataset.api + (parcel.isBatch ? "/batch" : ""));
  // A retry must not store the files again if only the response was lost.
  request.setRequestHeader("Idempotency-Key", parcel.key);
  request.responseType = "json";
  const { type } = await new Promise((resolve) => {
    request.onload = request.onerror = request.onabort = resolve;
    request.send(bodyOf(parcel));
  });
  clearTimeout(stall);
  if (type === "load") return onResponse(parcel, request);
  if (type === "error") return onNetworkError(parcel);
  if (isStalled) {
    parcel.hasStalled = !parcel.hasStalled;
    return parcel.hasStalled ? resend(parcel) : fail(parcel, messages.interrupted);
  }
  const run = () => {
    resend(parcel);
    proceed();
  };
  for (const row of rows) show(row, "failed", messages.cancelled, { label: messages.retry, run });
}

/** Returns why the link would refuse a file, if the page can tell. */
function findProblem({ path, file, entry }) {
  if (!file) return entry && messages.unreadableFile;
  if (file.size > sizeMax) return fill(messages.overLimit, { size: formatSize(sizeMax) });
  const isAllowed = (ending) => path.toLowerCase().endsWith(ending);
  if (extensions.length === 0 || extensions.some(isAllowed)) return undefined;
  return fill(messages.wrongType, { types: extensions.join(", ") });
}

/** Opens the next files of the queue, and divides them into requests. */
async function pack() {
  const { selection } = queue[0];
  const end = queue.findIndex((it, at) => at === BATCH_FILES_MAX || it.selection !== selection);
  const uploads = queue.splice(0, end < 0 ? queue.length : end);
  const open = async (upload) => {
    upload.file = await new Promise((resolve) => upload.entry.file(resolve, () => resolve()));
  };
  await Promise.all(uploads.filter(({ file, entry }) => entry && !file).map(open));
  let [batch, bytes] = [undefined, 0];
  for (const upload of uploads) {
    upload.path = renamedPath(upload);
    describe(upload);
    const problem = findProblem(upload);
    if (problem) refuse(upload, problem, false);
    else if (!takesBatches || !upload.file || upload.file.size > SMALL_BYTES_MAX) {
      parcels.push({ key: randomKey(), uploads: [upload], isBatch: false });
    } else {
      bytes += upload.file.size;
      if (!batch || bytes > BATCH_BYTES_MAX) {
        [batch, bytes] = [{ key: randomKey(), uploads: [], isBatch: true }, upload.file.size];
        parcels.push(batch);
      }
      batch.uploads.push(upload);
    }
  }
}

/** Starts whatever can start. Call it after every change. */
function advance() {
  if (isAsking) return;
  showTotals();
  const selection = parcels[0]?.uploads[0].selection;
  const needsName = selection && !selection.sender && !sender.value.trim();
  const needsAnswer = selection && !selection.answer && answer?.value.trim() === "";
  isAsking = Boolean(needsName || needsAnswer);
  submit.hidden = !isAsking;
  if (isAsking) {
    statusLine.textContent = needsName ? messages.needsName : messages.needsAnswer;
    (needsName ? sender : answer).focus();
    return;
  }
  while (counts.running < REQUESTS_AT_ONCE && parcels.length > 0) {
    counts.running += 1;
    send(parcels.shift()).finally(() => {
      counts.running -= 1;
      advance();
    });
  }
  // While a folder is being read, a few files at a time would make many small requests.
  const enough = counts.reading > 0 ? BATCH_FILES_MAX : 1;
  if (isPacking || queue.length < enough || counts.running === REQUESTS_AT_ONCE) return;
  isPacking = true;
  pack().finally(() => {
    isPacking = false;
    advance();
  });
}

/** Continues after an action of the visitor. */
function proceed() {
  isAsking = false;
  advance();
}

// Choosing files

/** Returns whether a file manager or an office program created this name for its own use. */
function isSystemName(name) {
  const lower = name.toLowerCase();
  return systemNames.some(([start, end]) =>
    end === undefined ? lower === start : lower.startsWith(start) && lower.endsWith(end),
  );
}

/** Returns whether a name is to be sent, and notes it if not. */
function keeps(name) {
  if (!isSystemName(name)) return true;
  leftOut.add(name);
  return false;
}

/** @returns {Selection} */
function startSelection() {
  // Queued files keep their answer when the visitor types another for the next ones.
  const given = (sender.value.trim() && answer?.value.trim()) || undefined;
  return { key: randomKey(), answer: given, count: 0, renamed: new Map(), unnamed: new Map() };
}

/** @param {Upload} upload */
function add(upload) {
  counts.total += 1;
  if (upload.selection.count++ < OWN_ROWS_MAX) upload.row = createRow(upload.path);
  requeue(upload);
}

/** Adds the files of an input. A folder with only system files is sent as an empty one. */
function addChosen(input) {
  const selection = startSelection();
  const [filled, emptied] = [new Set(), new Set()];
  for (const file of input.files) {
    const names = (file.webkitRelativePath || file.name).split("/");
    const at = names.findIndex((name) => !keeps(name));
    if (at < 0) add({ selection, path: names.join("/"), file });
    else if (at > 0) emptied.add(names.slice(0, at).join("/"));
    for (let depth = 1; depth < (at < 0 ? names.length : at); depth++) {
      filled.add(names.slice(0, depth).join("/"));
    }
  }
  for (const path of emptied) if (!filled.has(path)) add({ selection, path });
  input.value = "";
  proceed();
}

/** Adds the contents of a dropped folder as they are found. */
async function addFolder(selection, folder, path) {
  const reader = folder.createReader();
  let isEmpty = true;
  for (;;) {
    const page = await new Promise((resolve) => reader.readEntries(resolve, () => resolve()));
    if (!page) {
      counts.total += 1;
      const row = createRow(path);
      return show(row, "failed", fill(messages.unreadable, { name: folder.name }));
    }
    if (page.length === 0) break;
    for (const entry of page.filter(({ name }) => keeps(name))) {
      isEmpty = false;
      if (entry.isFile) add({ selection, path: `${path}/${entry.name}`, entry });
      else await addFolder(selection, entry, `${path}/${entry.name}`);
    }
    if (queue.length >= BATCH_FILES_MAX && counts.running < REQUESTS_AT_ONCE) advance();
  }
  if (isEmpty) add({ selection, path });
}

/** @param {DataTransfer} dataTransfer */
async function addDropped({ items }) {
  const selection = startSelection();
  const folders = [];
  for (const item of items) {
    const entry = item.webkitGetAsEntry();
    const file = item.kind === "file" && item.getAsFile();
    if (entry?.isDirectory) folders.push(entry);
    else if (file && keeps(file.name)) add({ selection, path: file.name, file });
  }
  counts.reading += 1;
  proceed();
  for (const folder of folders.filter(({ name }) => keeps(name))) {
    await addFolder(selection, folder, folder.name);
  }
  counts.reading -= 1;
  advance();
}

zone.classList.add("enhanced");
for (const label of zone.querySelectorAll("label")) label.classList.add("button");
zone.querySelector("[for=folder]").classList.add("secondary");
submit.hidden = true;
zone.querySelector(".desktop-only").hidden = false;
form.onsubmit = (event) => {
  event.preventDefault();
  proceed();
};
fileInput.onchange = () => addChosen(fileInput);
// `showDirectoryPicker` would report empty folders, but it hides files such as shortcuts.
folderInput.onchange = () => addChosen(folderInput);
// The entire window takes drops: a miss would otherwise replace the page with the file.
addEventListener("dragover", (event) => {
  event.preventDefault();
  zone.classList.add("dragging");
});
addEventListener("dragleave", () => zone.classList.remove("dragging"));
addEventListener("drop", (event) => {
  event.preventDefault();
  zone.classList.remove("dragging");
  addDropped(event.dataTransfer);
});
addEventListener("beforeunload", (event) => {
  const open = counts.running + counts.reading + queue.length + parcels.length;
  if (open > 0 || isPacking) event.preventDefault();
});
