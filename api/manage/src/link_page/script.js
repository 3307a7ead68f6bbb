// Enhances the link page: local times, arrow keys, a message for media that cannot be played, and a
// drop zone with progress. The page works without it.

const UPLOADS_AT_ONCE = 3;
/** An upload without progress for this long is sent again once, and then fails. */
const STALL_MS = 120_000;
/** Later files of a batch are listed only while they are sent, or once they have failed. */
const BATCH_ROWS_MAX = 100;
/** RFC 3339 has no later year than 9999. */
const TIME_MAX = Date.UTC(10000, 0) - 1;
/** The same upload would be refused again: the link is gone, or the file is not acceptable. */
const FINAL_STATUSES = [404, 413, 422];

const { lang } = document.documentElement;
/** The browser's regional variant of the page's language. */
const region = navigator.languages.find((tag) => new RegExp(`^${lang}(-[A-Z]{2})?$`).test(tag));
// As in the web app, the pseudo-locale has Greek dates and numbers.
const locale = lang === "en-XA" ? "el" : (region ?? lang);
const dropZone = document.querySelector("#drop-form");
const messages = JSON.parse(dropZone?.dataset.text ?? "{}");

/** Fills the `{placeholders}` of a message. */
function fill(message, values) {
  return message.replace(/\{(\w+)\}/g, (_, name) => values[name].toLocaleString(locale));
}

for (const element of document.querySelectorAll("time")) {
  const timeStyle = element.hasAttribute("data-with-time") ? "short" : undefined;
  const date = new Date(element.dateTime);
  element.textContent = date.toLocaleString(locale, { dateStyle: "medium", timeStyle });
}

const STEP_KEYS = { ArrowLeft: "prev", ArrowRight: "next" };

addEventListener("keydown", (event) => {
  const hasModifier = event.altKey || event.ctrlKey || event.metaKey || event.shiftKey;
  // Players seek with these keys, and tables and text scroll.
  if (hasModifier || event.target.closest("audio, video, pre, [tabindex]")) return;
  document.querySelector(`.steps [rel="${STEP_KEYS[event.key]}"]`)?.click();
});

for (const image of document.querySelectorAll(".gallery img")) {
  image.onerror = () => image.remove();
  if (image.complete && image.currentSrc && image.naturalWidth === 0) image.remove();
}

for (const player of document.querySelectorAll("audio, video")) {
  const check = () => {
    // A browser that lacks only the video codec would play the sound alone.
    const lacksPicture = player.videoWidth === 0 && player.readyState >= player.HAVE_METADATA;
    if (!player.error && !lacksPicture) return;
    player.remove();
    document.querySelector(".unplayable").hidden = false;
  };
  player.onerror = player.onloadedmetadata = check;
  check();
}

// Firefox offers to save media in this menu, whatever `controlslist` says.
for (const media of document.querySelectorAll(".view-only :is(img, audio, video)")) {
  media.oncontextmenu = (event) => event.preventDefault();
}

/** @param {number} bytes */
function formatSize(bytes) {
  const units = (lang === "fr" ? "o ko Mo Go To Po" : "B kB MB GB TB PB").split(" ");
  let value = bytes;
  for (; Math.round(value) >= 1000 && units.length > 1; units.shift()) value /= 1000;
  const maximumFractionDigits = value < 100 ? 1 : 0;
  return `${value.toLocaleString(locale, { maximumFractionDigits })} ${units[0]}`;
}

/** @typedef {{path: string, file?: File}} Picked A file, or without one an empty folder. */

/** Returns whether a file manager or an office program created this name for its own use. */
function isSystemName(name) {
  const lower = name.toLowerCase();
  return dropZone.dataset.systemNames.split("/").some((pattern) => {
    const [start, end] = pattern.split("*");
    return end === undefined ? lower === start : lower.startsWith(start) && lower.endsWith(end);
  });
}

/** Returns the children of a dropped entry. */
async function childrenOf(folder) {
  const children = [];
  const reader = folder.createReader();
  for (;;) {
    const batch = await new Promise((resolve, reject) => reader.readEntries(resolve, reject));
    if (batch.length === 0) return children;
    children.push(...batch);
  }
}

/** @returns {Promise<Picked[]>} The files and empty folders in a dropped entry. */
async function walk(entry, path = entry.name) {
  if (entry.isFile) {
    return [{ path, file: await new Promise((resolve, reject) => entry.file(resolve, reject)) }];
  }
  const picked = [];
  for (const child of await childrenOf(entry)) {
    if (isSystemName(child.name)) continue;
    for (const found of await walk(child, `${path}/${child.name}`)) picked.push(found);
  }
  return picked.length > 0 ? picked : [{ path }];
}

/** @returns {Picked[]} The files of a folder input. A folder with only system files is empty. */
function fromFolderInput(files) {
  const [picked, emptied] = [[], new Set()];
  for (const file of files) {
    const names = (file.webkitRelativePath || file.name).split("/");
    const at = names.findIndex((name, depth) => depth > 0 && isSystemName(name));
    if (at < 0) picked.push({ path: names.join("/"), file });
    else emptied.add(names.slice(0, at).join("/"));
  }
  const isEmpty = (folder) => !picked.some(({ path }) => path.startsWith(`${folder}/`));
  return [...picked, ...[...emptied].filter(isEmpty).map((path) => ({ path }))];
}

function randomKey() {
  return crypto.getRandomValues(new Uint32Array(4)).join("-").padEnd(16, "-");
}

function describeField({ loc, msg }) {
  if (/^(this|the) /.test(msg)) return `T${msg.slice(1)}.`;
  return `The ${String(loc.at(-1)).replace("_", " ")} ${msg}.`;
}

/** @param {XMLHttpRequest} request */
function failureMessage(request) {
  const detail = request.response?.detail;
  if (request.response?.error?.reason === "invalid_name") return messages.rename;
  const translated = messages.errors[request.response?.error?.code];
  if (translated) return translated;
  if (typeof detail === "string") return detail;
  if (Array.isArray(detail)) return detail.map(describeField).join(" ");
  if (request.status === 413) return messages.tooLarge;
  return messages.interrupted;
}

/** @param {HTMLFormElement} form */
function enhanceDropZone(form) {
  const sender = form.querySelector("#sender");
  const answer = form.querySelector("#answer");
  const input = form.querySelector("#files");
  const folderInput = form.querySelector("#folder");
  const zone = form.querySelector(".drop-zone");
  const submit = zone.querySelector("button");
  const list = document.querySelector(".uploads");
  const status = document.querySelector("#upload-status");
  const template = document.querySelector("#upload-row");
  const extensions = input.accept.toLowerCase().split(",").filter(Boolean);
  const sizeMax = Number(form.dataset.sizeMax ?? Infinity);
  /** @typedef {{key: string, sender?: string, answer?: string}} Batch */
  /** @type {(Picked & {row: HTMLElement, batch: Batch})[]} */
  const queue = [];
  const transientRows = new WeakSet();
  let [running, received, total] = [0, 0, 0];

  function show(row, state, text, action) {
    if (state === "received") received += 1;
    if (state === "failed") transientRows.delete(row);
    if (state !== "sending" && transientRows.has(row)) row.remove();
    else if (!row.isConnected) list.append(row);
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
    const summary = total === 1 ? messages.summaryOne : messages.summary;
    status.textContent = fill(summary, { received, total });
  }

  function fail(upload, message) {
    show(upload.row, "failed", message, { label: messages.retry, run: () => enqueue(upload) });
  }

  function send(upload) {
    const { path, file, row, batch } = upload;
    const request = new XMLHttpRequest();
    const progress = row.querySelector("progress");
    progress.value = 0;
    show(row, "sending", messages.uploading, { label: messages.cancel, run: () => request.abort() });
    // Chromium can lose a request without an error when a proxy retires an HTTP/2 connection.
    const restart = () => {
      upload.hasStalled = !upload.hasStalled;
      request.onabort = upload.hasStalled ? () => enqueue(upload) : request.onerror;
      request.abort();
    };
    let stall = setTimeout(restart, STALL_MS);
    request.upload.onprogress = ({ loaded, total }) => {
      clearTimeout(stall);
      stall = setTimeout(restart, STALL_MS);
      progress.value = loaded / total;
      const percent = Math.floor((100 * loaded) / total);
      row.querySelector(".state").textContent = fill(messages.progress, { percent });
    };
    request.onabort = () => fail(upload, messages.cancelled);
    request.onerror = () => fail(upload, failureMessage(request));
    request.onload = () => {
      // A name that was refused must not stay with the retry.
      const isNameRefused = request.response?.detail?.[0]?.loc?.includes("sender_name");
      if (isNameRefused) batch.sender = undefined;
      const isAnswerRefused = request.response?.detail?.[0]?.loc?.includes("answer");
      if (isAnswerRefused) batch.answer = undefined;
      const isFinal = FINAL_STATUSES.includes(request.status) && !isNameRefused && !isAnswerRefused;
      if (request.status === 201) show(row, "received", messages.received);
      else if (isFinal) show(row, "failed", failureMessage(request));
      else fail(upload, failureMessage(request));
    };
    request.onloadend = () => {
      clearTimeout(stall);
      running -= 1;
      sendNext();
    };
    const body = new FormData();
    // The server keeps a batch's folders together only under one name.
    body.append("sender_name", (batch.sender ??= sender.value));
    if (answer) body.append("answer", (batch.answer ??= answer.value));
    body.append("batch", batch.key);
    if (file && file.lastModified >= 0 && file.lastModified <= TIME_MAX) {
      body.append("client_modified_at", new Date(file.lastModified).toISOString());
    }
    if (file) body.append("nested_file", file, path);
    else body.append("folder", path);
    request.open("POST", form.dataset.api);
    // A retry must not store the file again if only the response was lost.
    request.setRequestHeader("Idempotency-Key", (upload.key ??= randomKey()));
    request.responseType = "json";
    request.send(body);
  }

  function sendNext() {
    const needsName = queue.length > 0 && !queue[0].batch.sender && !sender.value.trim();
    const needsAnswer = queue.length > 0 && !queue[0].batch.answer && answer?.value.trim() === "";
    submit.hidden = !needsName && !needsAnswer;
    if (!submit.hidden) {
      status.textContent = needsName ? messages.needsName : messages.needsAnswer;
      (needsName ? sender : answer).focus();
      return;
    }
    while (running < UPLOADS_AT_ONCE && queue.length > 0) {
      running += 1;
      send(queue.shift());
    }
  }

  function enqueue(upload) {
    show(upload.row, "waiting", messages.waiting);
    queue.push(upload);
    sendNext();
  }

  /** @param {Picked[]} picked */
  function addBatch(picked) {
    // Queued files keep their answer when the visitor types another for the next ones.
    const given = sender.value.trim() && answer?.value.trim();
    const batch = { key: randomKey(), answer: given || undefined };
    total += picked.length;
    for (const [index, { path, file }] of picked.entries()) {
      const row = template.content.firstElementChild.cloneNode(true);
      row.querySelector("bdi").textContent = path;
      row.querySelector(".size").textContent = file ? formatSize(file.size) : messages.emptyFolder;
      if (index >= BATCH_ROWS_MAX) transientRows.add(row);
      const isAllowed = (ending) => path.toLowerCase().endsWith(ending);
      if (file && file.size > sizeMax) {
        show(row, "failed", fill(messages.overLimit, { size: formatSize(sizeMax) }));
      } else if (file && extensions.length > 0 && !extensions.some(isAllowed)) {
        show(row, "failed", fill(messages.wrongType, { types: extensions.join(", ") }));
      } else {
        enqueue({ path, file, row, batch });
      }
    }
    sendNext();
  }

  function addFolder(folder) {
    const report = () => (status.textContent = fill(messages.unreadable, { name: folder.name }));
    return walk(folder).then(addBatch, report);
  }

  zone.classList.add("enhanced");
  for (const label of zone.querySelectorAll("label")) label.classList.add("button");
  zone.querySelector("[for=folder]").classList.add("secondary");
  submit.hidden = true;
  zone.querySelector(".desktop-only").hidden = false;
  form.onsubmit = (event) => {
    event.preventDefault();
    sendNext();
  };
  input.onchange = () => {
    addBatch([...input.files].map((file) => ({ path: file.name, file })));
    input.value = "";
  };
  // `showDirectoryPicker` would report empty folders, but it hides files such as shortcuts.
  folderInput.onchange = () => {
    addBatch(fromFolderInput(folderInput.files));
    folderInput.value = "";
  };
  // The entire window takes drops: a miss would otherwise replace the page with the file.
  addEventListener("dragover", (event) => {
    event.preventDefault();
    zone.classList.add("dragging");
  });
  addEventListener("dragleave", () => zone.classList.remove("dragging"));
  addEventListener("drop", (event) => {
    event.preventDefault();
    zone.classList.remove("dragging");
    for (const item of event.dataTransfer.items) {
      const entry = item.webkitGetAsEntry();
      const file = item.kind === "file" && item.getAsFile();
      if (entry?.isDirectory) addFolder(entry);
      else if (file) addBatch([{ path: file.name, file }]);
    }
  });
  addEventListener("beforeunload", (event) => {
    if (running > 0 || queue.length > 0) event.preventDefault();
  });
}

if (dropZone) enhanceDropZone(dropZone);
