import 'pdfjs-dist/legacy/web/pdf_viewer.css';
import './pdf.css';

import { MoveHorizontal, ZoomIn, ZoomOut } from 'lucide-react';
import { useEffect, useRef, useState } from 'react';

import { IconButton } from '../../components/Button';
import { Loading } from '../../components/States';
import { region } from '../../format';
import { pdfText, previewText } from '../../messages';
import { NoPreview } from '../NoPreview';
import type { SearchHit } from '../viewers';
import { useViewerEvent } from './events';
import { FindBar } from './FindBar';
import { PasswordPrompt } from './PasswordPrompt';
import { PrintButton } from './PrintButton';
import { openPdf, type PdfSession } from './session';

const percent = new Intl.NumberFormat(region, { style: 'percent' });

function PageNumber({ session }: { session: PdfSession }) {
  const { viewer, pdf } = session;
  const [page, setPage] = useState(viewer.currentPageNumber);
  const [typed, setTyped] = useState<string>();
  useViewerEvent(session, 'pagechanging', () => setPage(viewer.currentPageNumber));
  const go = () => {
    if (typed && /^\s*\d+\s*$/.test(typed))
      viewer.currentPageNumber = Math.min(Math.max(Number(typed), 1), pdf.numPages);
    setTyped(undefined);
  };
  return (
    <div className="pdf-page-number row">
      <input
        className="input"
        inputMode="numeric"
        aria-label={pdfText.pageNumber}
        value={typed ?? page}
        onFocus={({ target }) => target.select()}
        onChange={({ target }) => setTyped(target.value)}
        onKeyDown={({ key }) => key === 'Enter' && go()}
        onBlur={go}
      />
      <span className="small muted">{pdfText.ofPages(pdf.numPages)}</span>
    </div>
  );
}

function Zoom({ session }: { session: PdfSession }) {
  const { viewer } = session;
  const [scale, setScale] = useState(viewer.currentScale);
  useViewerEvent(session, 'scalechanging', () => setScale(viewer.currentScale));
  return (
    <div className="pdf-zoom row">
      <IconButton
        icon={ZoomOut}
        data-repeats
        label={pdfText.zoomOut}
        onClick={() => viewer.decreaseScale()}
      />
      <span className="small muted">{percent.format(scale)}</span>
      <IconButton
        icon={ZoomIn}
        data-repeats
        label={pdfText.zoomIn}
        onClick={() => viewer.increaseScale()}
      />
      <IconButton
        icon={MoveHorizontal}
        label={pdfText.fitWidth}
        onClick={() => (viewer.currentScaleValue = 'page-width')}
      />
    </div>
  );
}

interface PdfProps {
  url: string;
  /** The original file, which is offered if the PDF cannot be shown. */
  downloadUrl: string;
  hit?: SearchHit;
}

export default function Pdf({ url, downloadUrl, hit }: PdfProps) {
  const pages = useRef<HTMLDivElement>(null);
  const [session, setSession] = useState<PdfSession | 'locked' | 'failed'>();
  // An object, so that entering the same password again is a new attempt.
  const [attempt, setAttempt] = useState<{ password: string }>();
  useEffect(() => {
    const container = pages.current;
    if (!container) return;
    const closing = new AbortController();
    const { signal } = closing;
    openPdf({ url, ...attempt }, container, signal).then(
      (opened) => {
        if (signal.aborted) return;
        setSession(opened);
        // The keys that scroll go to the focused element.
        if (attempt || document.activeElement === container.closest('.viewer')) container.focus();
      },
      (error: Error) =>
        signal.aborted || setSession(error.name === 'PasswordException' ? 'locked' : 'failed'),
    );
    return () => closing.abort();
  }, [url, attempt]);
  if (session === 'failed') return <NoPreview url={downloadUrl} hint={previewText.unreadable} />;
  if (session === 'locked') {
    const unlock = (password: string) => {
      setSession(undefined);
      setAttempt({ password });
    };
    return <PasswordPrompt wasWrong={!!attempt} onSubmit={unlock} />;
  }
  return (
    <div className="pdf">
      <div className="pdf-toolbar row wrap">
        {session && (
          <>
            <PageNumber session={session} />
            <Zoom session={session} />
            <PrintButton session={session} />
            <FindBar session={session} hit={hit} />
          </>
        )}
      </div>
      <div className="pdf-body">
        {!session && <Loading />}
        <div
          ref={pages}
          className="pdf-pages"
          role="group"
          aria-label={pdfText.pages}
          // eslint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- It scrolls.
          tabIndex={0}
        >
          <div className="pdfViewer" />
        </div>
      </div>
    </div>
  );
}
