import { Building2, ChevronRight, File, Folder, HardDrive } from 'lucide-react';
import { useRef, useState } from 'react';

import { api, type Schemas, unwrap } from '../../api/client';
import { Button } from '../../components/Button';
import { Time } from '../../components/Time';
import { formatBytes } from '../../format';
import { EditDialog } from '../../forms/Forms';
import { PagedTable } from '../../forms/PagedTable';
import { backupRestoreText as text, backupsText, formsText } from '../../messages';
import { TenantName } from '../TenantName';
import { RESTORES_KEY } from './Restores';

type Entry = Schemas['BackupEntry'];
/** A tenant, one of its shares, and the items down to the chosen one. */
type Trail = Entry[];

const ICONS = { tenant: Building2, share: HardDrive, folder: Folder, file: File };

const locate = ([tenant, share, ...items]: Trail) => ({
  tenant: tenant?.id,
  share: share?.id,
  // By id, because items in the trash can have the same path.
  path: items.at(-1)?.id ?? '/',
});

interface EntriesProps {
  backup: number;
  trail: Trail;
  onChoose: (trail: Trail) => void;
}

function Entries({ backup, trail, onChoose }: EntriesProps) {
  const folder = trail.filter((entry) => entry.kind !== 'file');
  const place = { backup, ...locate(folder) };
  const name = (entry: Entry) => {
    const isChosen = entry.id === trail.at(-1)?.id;
    return (
      <Button
        variant={isChosen ? 'secondary' : 'ghost'}
        icon={ICONS[entry.kind]}
        aria-pressed={entry.kind === 'file' ? isChosen : undefined}
        onClick={() => onChoose(isChosen ? folder : [...folder, entry])}
      >
        {entry.kind === 'tenant' ? <TenantName name={entry.name} /> : entry.name}
        {entry.trashed_at && <span className="badge">{text.trashed}</span>}
      </Button>
    );
  };
  const shareColumns = [{ header: text.owner, cell: (one: Entry) => one.owner }];
  const itemColumns = [
    {
      header: text.modified,
      hideOnPhone: true,
      cell: (one: Entry) => one.modified_at && <Time value={one.modified_at} />,
    },
    { header: backupsText.size, cell: (one: Entry) => one.size != null && formatBytes(one.size) },
  ];
  const details = place.share ? itemColumns : place.tenant ? shareColumns : [];
  return (
    <PagedTable
      // The rows of the previous folder must not stay clickable while the next one loads.
      key={folder.at(-1)?.id}
      label={text.contents}
      queryKey={['backup-entries', place]}
      isFixed
      fetchPage={(range) =>
        api.GET('/api/v1/cluster/backups/entries', { params: { query: { ...place, ...range } } })
      }
      rowsOf={(page) => page.entries}
      rowKey={(entry) => entry.id}
      empty={<p className="muted">{text.empty}</p>}
      columns={[{ header: formsText.name, cell: name }, ...details]}
    />
  );
}

interface RestoreDialogProps {
  backup: number;
  onStarted: (id: string) => void;
  onClose: () => void;
}

export function RestoreDialog({ backup, onStarted, onClose }: RestoreDialogProps) {
  const [trail, setTrail] = useState<Trail>([]);
  const crumbs = useRef<HTMLElement>(null);
  const { tenant, share = '', path } = locate(trail);
  const kind = trail.at(-1)?.kind ?? 'tenant';
  const choose = (next: Trail) => {
    setTrail(next);
    if (next.at(-1)?.kind !== 'file') crumbs.current?.focus();
  };
  const start = async () => {
    const body = { backup, tenant, share, path };
    onStarted((await unwrap(api.POST('/api/v1/cluster/backups/restores', { body }))).job.id);
  };
  return (
    <EditDialog
      size="wide"
      title={text.title(String(backup))}
      submitLabel={text.submit[kind === 'tenant' ? 'share' : kind]}
      disabled={!share}
      refreshes={[RESTORES_KEY]}
      onSubmit={start}
      onClose={onClose}
    >
      <p className="small muted">{text.hint}</p>
      <nav ref={crumbs} tabIndex={-1} className="row wrap" aria-label={text.selection}>
        {[text.tenants, ...trail.map((entry) => entry.name)].map((name, depth) => (
          <Button
            key={depth}
            variant="ghost"
            icon={depth > 0 ? ChevronRight : undefined}
            aria-current={depth === trail.length || undefined}
            onClick={() => setTrail(trail.slice(0, depth))}
          >
            {depth === 1 ? <TenantName name={name} /> : name}
          </Button>
        ))}
      </nav>
      <Entries backup={backup} trail={trail} onChoose={choose} />
      {kind === 'share' && <p className="notice notice-warning">{text.shareWarning}</p>}
    </EditDialog>
  );
}
