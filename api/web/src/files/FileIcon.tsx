import {
  File,
  FileArchive,
  FileCode,
  FileImage,
  FileMusic,
  FilePlay,
  FileSpreadsheet,
  FileText,
  Folder,
  Presentation,
  Users,
} from 'lucide-react';
import { useEffect, useState } from 'react';

import { useConvertedThumbnail } from './convertedThumbnail';
import { isFile, type Item } from './items';
import { hasConvertedThumbnail, kindOf } from './kinds';
import { thumbnailUrl } from './paths';

const ICONS = {
  share: [Users, 'folder'],
  folder: [Folder, 'folder'],
  document: [FileText, 'document'],
  sheet: [FileSpreadsheet, 'sheet'],
  slides: [Presentation, 'slides'],
  pdf: [FileText, 'pdf'],
  image: [FileImage, 'image'],
  audio: [FileMusic, 'media'],
  video: [FilePlay, 'media'],
  archive: [FileArchive, 'archive'],
  code: [FileCode, 'code'],
  other: [File, 'other'],
} as const;

interface FileIconProps {
  item: { type: 'file' | 'folder' | 'share'; name: string };
  size?: number;
}

export function FileIcon({ item, size = 20 }: FileIconProps) {
  const [Icon, color] = ICONS[item.type === 'file' ? kindOf(item.name) : item.type];
  return (
    <Icon
      size={size}
      strokeWidth={size > 40 ? 1 : size > 32 ? 1.25 : 1.75}
      style={{ color: `var(--color-file-${color})` }}
      fill="currentColor"
      fillOpacity={item.type === 'folder' ? 0.35 : 0.1}
      aria-hidden
    />
  );
}

const HAS_THUMBNAIL = /^image\/(png|jpeg|gif|webp|bmp|tiff)$|^application\/pdf$/;

/** A file's thumbnail, or its icon if it has none. */
export function Thumbnail({ item }: { item: Item }) {
  const [failed, setFailed] = useState<string>();
  const file = isFile(item) && !item.is_deleted ? item : undefined;
  const isConverted = hasConvertedThumbnail(item.name);
  const converted = useConvertedThumbnail(file && isConverted ? thumbnailUrl(file) : undefined);
  const isDirect = file && !isConverted && HAS_THUMBNAIL.test(file.mime_type);
  const url = isDirect ? thumbnailUrl(file) : converted;
  return (
    <div className="thumbnail" data-kind={kindOf(item.name)}>
      {url && url !== failed ? (
        <img src={url} alt="" loading="lazy" draggable={false} onError={() => setFailed(url)} />
      ) : (
        <FileIcon item={item} size={56} />
      )}
    </div>
  );
}

/** A row that scrolls past in less time requests no thumbnail. */
const SETTLE_MS = 150;
const OUTCOMES_MAX = 2000;
/** Whether each thumbnail that a row requested has loaded. Rows are mounted again on scrolling. */
const outcomes = new Map<string, boolean>();

/**
 * A small thumbnail, or the file's icon. It is requested only for the types that always have one:
 * a list must not start conversions, or log an error for each file that the server cannot convert.
 */
export function RowThumbnail({ item, iconSize }: { item: Item; iconSize: number }) {
  const hasOne = isFile(item) && !item.is_deleted && item.size > 0;
  const url = hasOne && HAS_THUMBNAIL.test(item.mime_type) ? thumbnailUrl(item, 128) : '';
  const [wanted, setWanted] = useState<string>();
  const [, setFinished] = useState<string>();
  useEffect(() => {
    if (!url) return;
    const timer = setTimeout(() => setWanted(url), SETTLE_MS);
    return () => clearTimeout(timer);
  }, [url]);
  const finish = (hasLoaded: boolean) => {
    if (outcomes.size >= OUTCOMES_MAX) outcomes.delete(outcomes.keys().next().value ?? '');
    outcomes.set(url, hasLoaded);
    setFinished(`${url} ${hasLoaded}`);
  };
  const outcome = outcomes.get(url);
  return (
    <span className="row-thumbnail" data-kind={kindOf(item.name)}>
      {!outcome && <FileIcon item={item} size={iconSize} />}
      {(outcome ?? wanted === url) && (
        <img
          src={url}
          alt=""
          hidden={!outcome}
          draggable={false}
          onLoad={() => finish(true)}
          onError={() => finish(false)}
        />
      )}
    </span>
  );
}
