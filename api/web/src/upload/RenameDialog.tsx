import { NameDialog } from '../files/NameDialog';
import { filesText, uploadText } from '../messages';
import type { Entry } from './entry';
import { findRefusedName, suggestName } from './names';
import { uploads } from './uploads';

/** Replaces the name that the server has refused, for all uploads of the job that have it. */
export default function RenameDialog({ entry, onClose }: { entry: Entry; onClose: () => void }) {
  const { name, path, isFolder } = findRefusedName(entry);
  const rename = (chosen: string) => {
    const renamed = path.slice(0, -name.length) + chosen.replaceAll('/', '_');
    const affected = entry.job.entries.filter(
      (one) => one.status !== 'done' && `${one.path}/`.startsWith(`${path}/`),
    );
    uploads.pause(affected);
    for (const one of affected)
      Object.assign(one, { path: renamed + one.path.slice(path.length), target: undefined });
    uploads.resume(affected);
    return Promise.resolve();
  };
  return (
    <NameDialog
      title={uploadText.rename(name)}
      submitLabel={filesText.upload}
      place={entry.job.place}
      item={{ type: isFolder ? 'folder' : 'file', name: suggestName(name) }}
      onSubmit={rename}
      onClose={onClose}
    />
  );
}
