import type { Picked } from './pick';

/** Names that file managers and office programs create for their own use. */
const SYSTEM_NAME =
  /^(\.DS_Store|\._.+|\.Spotlight-V100|\.TemporaryItems|\.Trashes|\.fseventsd|\.apdisk|\.DocumentRevisions-V100|Icon\r|\.directory|\.~lock\..+#|~\$.+|Thumbs\.db|desktop\.ini|\$RECYCLE\.BIN|System Volume Information)$/i;

/**
 * Separates system files from the rest. An item that the user chose alone is kept whatever its
 * name, and so is a folder that holds only system files.
 */
export function splitSystemFiles(picked: Picked[]): { kept: Picked[]; skipped: Picked[] } {
  const [kept, skipped]: [Picked[], Picked[]] = [[], []];
  const emptied = new Set<string>();
  const isAlone = new Set(picked.map(({ path }) => path.split('/', 1)[0])).size === 1;
  for (const entry of picked) {
    const names = entry.path.split('/');
    const at = names.findIndex((name, depth) => (depth > 0 || !isAlone) && SYSTEM_NAME.test(name));
    (at < 0 ? kept : skipped).push(entry);
    if (at > 0) emptied.add(names.slice(0, at).join('/'));
  }
  if (emptied.size === 0) return { kept, skipped };
  for (const path of [...kept.map((entry) => entry.path), ...emptied]) {
    for (let end = path.indexOf('/'); end > 0; end = path.indexOf('/', end + 1))
      emptied.delete(path.slice(0, end));
  }
  return { kept: [...kept, ...[...emptied].map((path) => ({ path }))], skipped };
}
