// The share dialog's one link: who can open it, and the button that copies it.

import { useQuery } from '@tanstack/react-query';
import { Link2 } from 'lucide-react';

import { api, type Schemas } from '../api/client';
import { useMe } from '../api/queries';
import { Button } from '../components/Button';
import { Checkbox } from '../components/Field';
import { Loaded } from '../components/States';
import { toast } from '../components/Toast';
import { runAction, useDialogs, useOptimisticValue } from '../forms/Forms';
import {
  commonText,
  linkActionsText as text,
  linksText,
  peopleText,
  sharingText,
} from '../messages';
import { copyAddress, dismissCopied } from './copyAddress';
import {
  describeAudience,
  isFinishing,
  isMoreOpen,
  itemLinksQuery,
  linkPolicyQuery,
  mainLink,
  opensItem,
  useLinkReaders,
} from './itemLink';
import { createLink, CreateLinkDialog, EditLinkDialog } from './LinkDialog';
import { fetchLinkedFolder } from './linkedFolder';
import type { Target } from './target';

type Link = Schemas['Link'];

const KEYS = ['links'];

/** The message about the last choice must not outlast the next one. */
let dismissNote: (() => void) | undefined;

async function setDisabled(links: Link[], disabled: boolean): Promise<void> {
  for (const { id } of links)
    await api.PATCH('/api/v1/external/links/{id}', {
      params: { path: { id } },
      body: { disabled },
    });
}

async function turnOff(links: Link[]): Promise<void> {
  dismissCopied();
  await setDisabled(links, true);
  const undo = () => void runAction(KEYS, setDisabled(links, false));
  dismissNote = toast(text.turnedOff, { action: { label: commonText.undo, onSelect: undo } });
}

/** Returns a new link, and says if it lacks a protection of the one that was turned off. */
async function turnOn(target: Target, earlier: Link | undefined, edit: (link: Link) => void) {
  // The server gives the link the longest lifetime that the policy allows.
  const link = await createLink(target, { link_type: 'DOWNLOAD' });
  if (earlier && isMoreOpen(link, earlier)) {
    const action = { label: text.settings, onSelect: () => edit(link) };
    dismissNote = toast(peopleText.newLinkIsOpen, { action });
  }
  return link;
}

/** Says that a link opens the item, although the user's choice here does not. */
function OtherLinks({ target, onOpen, readers }: Props & { readers: string }) {
  const { data: folder, isPending } = useQuery({
    queryKey: ['links', 'above', target.id],
    queryFn: () => fetchLinkedFolder(target),
    gcTime: 0,
  });
  return (
    <div className="notice notice-warning small row wrap">
      <p className="grow">
        {folder ? peopleText.folderLink(folder.name) : readers}{' '}
        {!folder && !isPending && peopleText.otherLinks}
      </p>
      {folder && <Button onClick={() => onOpen(folder)}>{sharingText.title(folder.name)}</Button>}
    </div>
  );
}

interface Props {
  target: Target;
  canLink: boolean;
  onShowAll: () => void;
  /** Turns to the sharing of a folder above. */
  onOpen: (folder: Target) => void;
}

function Choice(props: Props & { links: Link[]; policy: Schemas['LinkPolicy'] }) {
  const { target, canLink, onShowAll, links, policy } = props;
  const dialogs = useDialogs();
  const me = useMe();
  const link = mainLink(links, me.id);
  const readers = useLinkReaders(target);
  const active = links.filter(opensItem);
  const finishing = link ? undefined : active.find(isFinishing);
  const copy = (one?: Link) => void copyAddress(target, one, dialogs);
  const edit = (one: Link) =>
    dialogs.open((onClose) => <EditLinkDialog link={one} {...{ policy, onClose }} />);
  const isSaved = active.length > 0;
  const [isOpen, setOpen] = useOptimisticValue(isSaved, KEYS, async (opens) => {
    dismissNote?.();
    if (!opens) return turnOff(active);
    const earlier = links.find((one) => one.created_by === me.id && one.link_type !== 'UPLOAD');
    if (!policy.password_required) return copy(await turnOn(target, earlier, edit));
    dialogs.open((onClose) => (
      <CreateLinkDialog
        types={['DOWNLOAD', 'VIEW']}
        onCreated={copy}
        {...{ target, policy, onClose }}
      />
    ));
  });
  const isSaving = isOpen !== isSaved;
  const refusal = !policy.enabled ? linksText.turnedOff : !canLink && linksText.notAllowed;
  const radio = (value: boolean) => ({
    type: 'radio',
    name: 'audience',
    checked: isOpen === value,
    // A link that is still being created could not be turned off.
    onChange: () => isSaving || setOpen(value),
  });
  return (
    <div className="choices link-control">
      <div className="row wrap">
        <fieldset className="grow">
          <legend>{text.audience}</legend>
          <div className="row wrap">
            <Checkbox {...radio(false)} label={text.peopleWithAccess} />
            <Checkbox {...radio(true)} label={text.anyone} disabled={!!refusal && !isOpen} />
          </div>
        </fieldset>
        <Button icon={Link2} disabled={isSaving} onClick={() => copy(link)}>
          {text.copy}
        </Button>
      </div>
      <div className="row wrap">
        <p className="small muted grow">
          {finishing ? linksText.finishingHint : (link || !readers) && describeAudience(link)}{' '}
          {!isOpen && refusal}
        </p>
        {link && (
          <Button variant="ghost" className="accent" onClick={() => edit(link)}>
            {text.settings}
          </Button>
        )}
        {links.some((one) => one !== link) && (
          <Button variant="ghost" className="accent" onClick={onShowAll}>
            {text.all(links.length)}
          </Button>
        )}
      </div>
      {!link && !finishing && !isSaving && readers && <OtherLinks {...props} readers={readers} />}
      {dialogs.element}
    </div>
  );
}

export function LinkControl(props: Props) {
  const policyQuery = useQuery(linkPolicyQuery);
  const linksQuery = useQuery(itemLinksQuery(props.target));
  return (
    <Loaded query={policyQuery}>
      {(policy) => (
        <Loaded query={linksQuery}>
          {(links) => <Choice {...props} {...{ links, policy }} />}
        </Loaded>
      )}
    </Loaded>
  );
}
