import { Download, EyeOff } from 'lucide-react';
import type { ReactNode } from 'react';

import { EmptyState } from '../components/States';
import { filesText, previewText } from '../messages';
import { localContent } from './local';

interface NoPreviewProps {
  url: string;
  title?: string;
  hint?: string;
  /** Further actions. */
  children?: ReactNode;
}

export function NoPreview(props: NoPreviewProps) {
  const { url, title = previewText.none, hint = previewText.noneHint, children } = props;
  return (
    <EmptyState icon={EyeOff} title={title} hint={hint}>
      <a
        className="button button-primary"
        href={url}
        download={localContent(url)?.file.name ?? true}
      >
        <Download size={16} aria-hidden />
        {filesText.download}
      </a>
      {children}
    </EmptyState>
  );
}
