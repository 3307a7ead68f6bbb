import './preview.css';

import { lazy, Suspense, useEffect, useState } from 'react';

import { request } from '../api/client';
import { Checkbox, Select } from '../components/Field';
import { Loaded, Loading } from '../components/States';
import type { FileItem } from '../files/items';
import { kindOf } from '../files/kinds';
import { thumbnailUrl } from '../files/paths';
import { formatBytes } from '../format';
import { previewText } from '../messages';
import { localContent } from './local';
import { NoPreview } from './NoPreview';
import { Photo } from './Photo';
import { ENCODINGS, inlineUrl, TEXT_BYTES_MAX, useText } from './text';
import { Video } from './Video';
import { hasRendition, type SearchHit, viewerFor } from './viewers';

const Code = lazy(() => import('./Code'));
const Markdown = lazy(() => import('./Markdown'));
const Pdf = lazy(() => import('./pdf/Pdf'));
const Rendition = lazy(() => import('./Rendition'));

export interface ViewerProps {
  name: string;
  url: string;
  /** The file that `url` is a version of, if there is one. */
  file?: FileItem;
  isOldVersion?: boolean;
  hit?: SearchHit;
}

function Text({ name, url, file }: ViewerProps) {
  const [chosen, choose] = useState<string>();
  return (
    <Loaded query={useText(url)}>
      {({ encoding, decode, isTruncated }) => {
        if (!encoding) return <NoPreview url={url} />;
        const text = decode(chosen ?? encoding);
        const labels = [...new Set([encoding, ...ENCODINGS])];
        return (
          <div className="viewer-sheet">
            {encoding !== 'utf-8' && (
              <Select
                label={previewText.encoding}
                options={labels.map((value) => ({ value, label: value }))}
                value={chosen ?? encoding}
                onChange={(event) => choose(event.target.value)}
              />
            )}
            {isTruncated && (
              <p className="notice notice-warning">
                {previewText.truncated(formatBytes(TEXT_BYTES_MAX))}
              </p>
            )}
            {text === '' && <p className="muted">{previewText.emptyFile}</p>}
            {viewerFor(name) === 'markdown' ? (
              <Markdown text={text} file={file} />
            ) : kindOf(name) === 'code' ? (
              <Code name={name} text={text} />
            ) : (
              <pre>{text}</pre>
            )}
          </div>
        );
      }}
    </Loaded>
  );
}

const openedMedia = new Set<string>();

/**
 * A browser shows media that the page has loaded before without asking the server, so the audit log
 * would miss the opening. This revalidates the cached copy.
 */
function useRecordedReopening(url: string | undefined): void {
  useEffect(() => {
    if (!url || localContent(url)) return;
    if (openedMedia.has(url))
      request(url)
        .then((response) => response.body?.cancel())
        .catch(() => {});
    openedMedia.add(url);
  }, [url]);
}

/** Shows a file. HTML appears as source and SVG as an image, so no script in a file can run. */
export function Viewer({ name, url, file, isOldVersion, hit }: ViewerProps) {
  const [hasFailed, setFailed] = useState(false);
  const [showsSource, setShowsSource] = useState(false);
  const hasSource = hasRendition(name, url) && /\.(csv|tsv|eml)$/i.test(name);
  const preferred = hasRendition(name, url) && !showsSource ? 'rendition' : viewerFor(name);
  const kind = hasFailed ? 'none' : preferred;
  const onError = () => setFailed(true);
  const media = { src: inlineUrl(url), onError };
  useRecordedReopening(['image', 'video', 'audio'].includes(kind) ? media.src : undefined);
  // The server makes a frame only of the current version.
  const frameUrl = file && !isOldVersion ? thumbnailUrl(file, 512) : undefined;
  /* eslint-disable jsx-a11y/media-has-caption -- Uploaded files have none. */
  return (
    <Suspense fallback={<Loading />}>
      {hasSource && (
        <Checkbox
          label={previewText.showSource}
          checked={showsSource}
          onChange={(event) => setShowsSource(event.target.checked)}
        />
      )}
      {kind === 'rendition' && <Rendition name={name} url={url} hit={hit} />}
      {kind === 'image' && <Photo name={name} {...media} />}
      {kind === 'video' && <Video name={name} url={url} frameUrl={frameUrl} />}
      {kind === 'audio' && <audio className="viewer-audio" aria-label={name} controls {...media} />}
      {kind === 'pdf' && <Pdf url={inlineUrl(url)} downloadUrl={url} hit={hit} />}
      {(kind === 'text' || kind === 'markdown') && <Text name={name} url={url} file={file} />}
      {kind === 'none' && <NoPreview url={url} />}
    </Suspense>
  );
}
