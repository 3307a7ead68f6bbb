import { useMutation, useQuery } from '@tanstack/react-query';
import { ArrowUp, Link2 } from 'lucide-react';
import { useRef, useState } from 'react';

import { Button, IconButton } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { Checkbox, TextField } from '../components/Field';
import { Loaded } from '../components/States';
import { FileIcon } from '../files/FileIcon';
import { splitPath } from '../files/items';
import { formatDateTime } from '../format';
import { CopyField, copyText } from '../forms/Fields';
import { commonText, desktopText, formsText } from '../messages';
import { childPath } from './exclusions';
import type { Folder, Link, RemoteListing } from './model';
import { ErrorNotice, LongList } from './parts';
import { call, entriesQuery, folderRoute, sentence } from './process';

const text = desktopText.link;

interface LinkProps {
  folder: Folder;
  onClose: () => void;
}

/** Copies a link to one item. */
export function LinkDialog({ folder, path, onClose }: LinkProps & { path: string }) {
  const [isPublic, setPublic] = useState(false);
  const link = useMutation({
    mutationFn: () => call<Link>('POST', `${folderRoute(folder)}/link`, { path, public: isPublic }),
    onSuccess: ({ url }) => void copyText(url),
  });
  const radio = (value: boolean) => ({
    type: 'radio',
    name: 'audience',
    checked: isPublic === value,
    onChange: () => setPublic(value),
  });
  return (
    <Dialog title={text.titleOf(splitPath(path)[1] || folder.name)} onClose={onClose}>
      <div className="stack">
        {link.data ? (
          <CopyField
            label={text.label}
            value={link.data.url}
            hint={link.data.is_restricted ? text.restricted : isPublic ? text.anyone : text.members}
          />
        ) : (
          <fieldset className="choices" disabled={link.isPending}>
            <legend>{text.audience}</legend>
            <Checkbox label={text.members} hint={text.membersHint} {...radio(false)} />
            <Checkbox label={text.anyone} hint={text.anyoneHint} {...radio(true)} />
          </fieldset>
        )}
        {link.data?.expires_ms != null && (
          <p>{text.expires(formatDateTime(new Date(link.data.expires_ms).toISOString()))}</p>
        )}
        {link.data?.warnings.map((warning) => (
          <p key={warning} className="notice notice-warning">
            {sentence(warning)}
          </p>
        ))}
        <ErrorNotice error={link.error} />
        <div className="dialog-actions">
          {!link.data && <Button onClick={onClose}>{commonText.cancel}</Button>}
          <Button
            variant="primary"
            busy={link.isPending}
            onClick={link.data ? onClose : () => link.mutate()}
          >
            {link.data ? formsText.done : text.copy}
          </Button>
        </div>
      </div>
    </Dialog>
  );
}

/** Finds the item to copy a link to. */
export function LinkBrowser({ folder, onClose }: LinkProps) {
  const [path, setPath] = useState('');
  const [filter, setFilter] = useState('');
  const [chosen, setChosen] = useState<string>();
  const field = useRef<HTMLInputElement>(null);
  const query = useQuery(entriesQuery(folderRoute(folder), path));
  if (chosen !== undefined) return <LinkDialog folder={folder} path={chosen} onClose={onClose} />;
  const enter = (next: string) => {
    setPath(next);
    setFilter('');
    field.current?.focus();
  };
  const render = ({ entries, truncated }: RemoteListing) => {
    const matches = entries.filter(({ name }) =>
      name.toLowerCase().normalize().includes(filter.toLowerCase().normalize()),
    );
    return (
      <>
        <LongList key={path} items={matches}>
          {({ name, is_folder: isFolder }) => (
            <li key={name} className="row">
              <button
                type="button"
                className="list-row"
                onClick={() => (isFolder ? enter : setChosen)(childPath(path, name))}
              >
                <FileIcon item={{ type: isFolder ? 'folder' : 'file', name }} />
                <span className="truncate">{name}</span>
              </button>
              <IconButton
                icon={Link2}
                label={text.copyOf(name)}
                onClick={() => setChosen(childPath(path, name))}
              />
            </li>
          )}
        </LongList>
        {matches.length === 0 && <p className="list-note">{text.empty}</p>}
        {truncated && <p className="list-note">{desktopText.truncated}</p>}
      </>
    );
  };
  return (
    <Dialog title={text.title} onClose={onClose}>
      <div className="stack">
        <div className="row">
          <IconButton
            icon={ArrowUp}
            label={desktopText.chooser.up}
            disabled={!path}
            onClick={() => enter(splitPath(path)[0])}
          />
          <strong className="grow truncate">{splitPath(path)[1] || folder.name}</strong>
          <TextField
            ref={field}
            type="search"
            label={text.filter}
            hideLabel
            placeholder={text.filter}
            value={filter}
            onChange={(event) => setFilter(event.target.value)}
          />
        </div>
        <div className="list-box">
          <Loaded query={query}>{render}</Loaded>
        </div>
      </div>
    </Dialog>
  );
}
