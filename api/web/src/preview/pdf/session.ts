// Opens a document in the viewer components of PDF.js.
import type * as PdfJs from 'pdfjs-dist';
import libraryUrl from 'pdfjs-dist/legacy/build/pdf.min.mjs?url';
import workerUrl from 'pdfjs-dist/legacy/build/pdf.worker.min.mjs?url';
import type { PDFViewer } from 'pdfjs-dist/legacy/web/pdf_viewer.mjs';

import { BASE } from '../../api/base';
import { locale, pdfText, previewText } from '../../messages';
import { localContent } from '../local';

export interface PdfSession {
  pdf: PdfJs.PDFDocumentProxy;
  viewer: PDFViewer;
}

/** The components' own messages are English only. The few that matter are set below. */
const NO_MESSAGES = {
  getLanguage: () => locale,
  getDirection: () => 'ltr',
  get: () => Promise.resolve(''),
  translate: () => Promise.resolve(),
  pause() {},
  resume() {},
};

async function loadLibrary() {
  // The library is already built, so it is loaded as it is instead of being bundled again.
  const library = (await import(/* @vite-ignore */ libraryUrl)) as typeof PdfJs;
  library.GlobalWorkerOptions.workerSrc = workerUrl;
  // The components read the library from a global variable while they load.
  return { library, components: await import('pdfjs-dist/legacy/web/pdf_viewer.mjs') };
}

const openDocuments = new Set<PdfJs.PDFDocumentProxy>();

/** PDF.js checks page numbers against one global count, but a conflict shows two documents. */
function allowAllPages({ PagesMapper }: typeof PdfJs): void {
  const counts = [...openDocuments].map((pdf) => pdf.numPages);
  (PagesMapper.instance as { pagesNumber: number }).pagesNumber = Math.max(0, ...counts);
}

/** Names the links and notes of a page, which have no text of their own. */
function labelAnnotations(page: HTMLElement): void {
  for (const link of page.querySelectorAll<HTMLElement>('.annotationLayer a:not([title])'))
    link.ariaLabel = pdfText.internalLink;
  for (const image of page.querySelectorAll<HTMLImageElement>('.annotationLayer img'))
    image.alt = pdfText.note;
}

function labelPages({ viewer, pdf }: PdfSession): void {
  for (const page of viewer.container.querySelectorAll<HTMLElement>('.page')) {
    page.role = 'group';
    page.ariaLabel = previewText.page(Number(page.dataset.pageNumber), pdf.numPages);
  }
}

interface PageEvent {
  source: { div: HTMLElement };
  error?: unknown;
}

/** Shows the PDF at `url` in `container` until `signal` is aborted. */
export async function openPdf(
  { url, password }: { url: string; password?: string },
  container: HTMLDivElement,
  signal: AbortSignal,
): Promise<PdfSession> {
  const { library, components } = await loadLibrary();
  const bytes = await localContent(url)?.file.arrayBuffer();
  signal.throwIfAborted();
  const data = `${BASE}/assets/pdf-${library.version}`;
  const task = library.getDocument({
    ...(bytes ? { data: bytes } : { url }),
    password,
    isEvalSupported: false,
    disableAutoFetch: true,
    verbosity: 0,
    cMapUrl: `${data}/cmaps/`,
    standardFontDataUrl: `${data}/standard_fonts/`,
    wasmUrl: `${data}/wasm/`,
  });
  let detach = () => {};
  signal.addEventListener('abort', () => {
    detach();
    task.destroy().catch(() => {});
  });
  const pdf = await task.promise;
  openDocuments.add(pdf);
  allowAllPages(library);
  detach = () => openDocuments.delete(pdf);
  // The viewer only logs it if the first page is damaged.
  await pdf.getPage(1);
  signal.throwIfAborted();

  const eventBus = new components.EventBus();
  // The library admits only web, mail and phone addresses as outside links.
  const linkService = new components.PDFLinkService({
    eventBus,
    externalLinkTarget: components.LinkTarget.BLANK,
    externalLinkRel: 'noopener noreferrer nofollow',
    ignoreDestinationZoom: true,
  });
  const options = {
    container,
    eventBus,
    linkService,
    findController: new components.PDFFindController({ eventBus, linkService }),
    l10n: NO_MESSAGES,
    // Forms are shown but cannot be filled in, because nothing would save them.
    annotationMode: library.AnnotationMode.ENABLE,
    annotationEditorMode: library.AnnotationEditorType.DISABLE,
    imageResourcesPath: `${data}/images/`,
    abortSignal: signal,
  };
  const viewer = new components.PDFViewer(options);
  const session = { pdf, viewer };
  linkService.setViewer(viewer);
  linkService.setDocument(pdf);
  eventBus.on('annotationlayerrendered', ({ source }: PageEvent) => labelAnnotations(source.div));
  eventBus.on('pagerendered', ({ source, error }: PageEvent) => {
    if (error) source.div.dataset.error = previewText.pageFailed;
  });
  const isLaidOut = new Promise((resume) => eventBus.on('pagesinit', resume));
  viewer.setDocument(pdf);
  // A scale such as "page-width" is computed once, when it is set.
  const resizing = new ResizeObserver(() => {
    const { currentScaleValue: scale } = viewer;
    if (scale && container.clientWidth > 0) viewer.currentScaleValue = scale;
    viewer.update();
  });
  detach = () => {
    resizing.disconnect();
    // Null stops the rendering and the search. The type does not list it.
    viewer.setDocument(null as never);
    linkService.setDocument(null);
    openDocuments.delete(pdf);
    allowAllPages(library);
  };
  await isLaidOut;
  labelPages(session);
  viewer.currentScaleValue = 'auto';
  resizing.observe(container);
  return session;
}
