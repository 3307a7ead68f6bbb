import type * as PdfJs from 'pdfjs-dist';
import libraryUrl from 'pdfjs-dist/legacy/build/pdf.min.mjs?url';
import workerUrl from 'pdfjs-dist/legacy/build/pdf.worker.min.mjs?url';
import { useEffect, useRef, useState } from 'react';

import { BASE } from '../api/base';
import { Loading } from '../components/States';
import { previewText } from '../messages';
import { NoPreview } from './Viewer';

// The library is already built, so it is loaded as it is instead of being bundled again.
const loadLibrary = () => import(/* @vite-ignore */ libraryUrl) as Promise<typeof PdfJs>;

/** Draws a page and its selectable text into `element`, unless `signal` is aborted first. */
async function draw(
  pdf: PdfJs.PDFDocumentProxy,
  number: number,
  element: HTMLElement,
  signal: AbortSignal,
) {
  const [{ TextLayer }, page] = await Promise.all([loadLibrary(), pdf.getPage(number)]);
  const { width, height } = page.getViewport({ scale: 1 });
  const scale = element.clientWidth / width;
  const viewport = page.getViewport({ scale: scale * Math.min(devicePixelRatio, 2) });
  const canvas = Object.assign(document.createElement('canvas'), {
    width: viewport.width,
    height: viewport.height,
  });
  const container = Object.assign(document.createElement('div'), { className: 'pdf-text' });
  element.style.aspectRatio = String(width / height);
  element.style.setProperty('--total-scale-factor', String(scale));
  await page.render({ canvas, viewport }).promise;
  if (signal.aborted) return;
  element.replaceChildren(canvas, container);
  await new TextLayer({
    textContentSource: page.streamTextContent(),
    container,
    viewport: page.getViewport({ scale }),
  }).render();
}

function PdfPage({ pdf, number }: { pdf: PdfJs.PDFDocumentProxy; number: number }) {
  const ref = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const element = ref.current;
    if (!element) return;
    let drawing = new AbortController();
    // Only pages near the window hold a canvas.
    const observer = new IntersectionObserver(
      (changes) => {
        drawing.abort();
        if (!changes.at(-1)?.isIntersecting) return element.replaceChildren();
        const { signal } = (drawing = new AbortController());
        draw(pdf, number, element, signal).catch(
          () => signal.aborted || element.replaceChildren(previewText.pageFailed),
        );
      },
      { root: element.closest('.viewer'), rootMargin: '100%' },
    );
    observer.observe(element);
    return () => {
      observer.disconnect();
      drawing.abort();
    };
  }, [pdf, number]);
  return (
    <div
      ref={ref}
      className="pdf-page"
      role="group"
      aria-label={previewText.page(number, pdf.numPages)}
    />
  );
}

export default function Pdf({ url, downloadUrl = url }: { url: string; downloadUrl?: string }) {
  const [pdf, setPdf] = useState<PdfJs.PDFDocumentProxy | 'locked' | 'failed'>();
  useEffect(() => {
    const task = loadLibrary().then(({ getDocument, GlobalWorkerOptions, version }) => {
      const data = `${BASE}/assets/pdf-${version}`;
      GlobalWorkerOptions.workerSrc = workerUrl;
      return getDocument({
        url,
        isEvalSupported: false,
        disableAutoFetch: true,
        verbosity: 0,
        cMapUrl: `${data}/cmaps/`,
        standardFontDataUrl: `${data}/standard_fonts/`,
        wasmUrl: `${data}/wasm/`,
      });
    });
    let isCurrent = true;
    task
      .then(({ promise }) => promise)
      .then(
        (loaded) => isCurrent && setPdf(loaded),
        (error: Error) =>
          isCurrent && setPdf(error.name === 'PasswordException' ? 'locked' : 'failed'),
      );
    return () => {
      isCurrent = false;
      task.then((loading) => loading.destroy()).catch(() => {});
    };
  }, [url]);
  if (!pdf) return <Loading />;
  if (typeof pdf === 'string')
    return <NoPreview url={downloadUrl} hint={pdf === 'locked' ? previewText.locked : undefined} />;
  return Array.from({ length: pdf.numPages }, (_, at) => (
    <PdfPage key={at} pdf={pdf} number={at + 1} />
  ));
}
