import { useQuery } from '@tanstack/react-query';
import { FilePen } from 'lucide-react';

import { useScanState } from '../antivirus/states';
import { BASE } from '../api/base';
import { api, unwrap } from '../api/client';
import { useMe } from '../api/queries';
import type { MenuAction } from '../components/Menu';
import { locksText } from '../messages';
import { splitExtension } from './items';
import { rememberOpened } from './opened';

/** Returns the file types of the office editor. A server without one has none. */
export function useEditorFormats() {
  return useQuery({
    queryKey: ['editor-formats'],
    queryFn: () => unwrap(api.GET('/api/v1/editor/formats')),
    staleTime: 600_000,
  }).data;
}

/** Returns "Open in editor" for a file of a type that the server's office editor opens. */
export function useEditorAction(
  file: { id: string; name: string; version: number } | undefined,
): MenuAction | undefined {
  const me = useMe();
  const formats = useEditorFormats();
  const extension = splitExtension(file?.name ?? '')[1]
    .slice(1)
    .toLowerCase();
  const isKnown = !!formats && [...formats.edit, ...formats.view].includes(extension);
  const scan = useScanState(isKnown ? file : undefined);
  if (!file || !isKnown || scan?.is_withheld) return undefined;
  return {
    label: locksText.openInEditor,
    icon: FilePen,
    onSelect: () => {
      rememberOpened(me.id, file.id);
      window.open(`${BASE}/wopi/edit/${file.id}`, '_blank', 'noopener');
    },
  };
}
