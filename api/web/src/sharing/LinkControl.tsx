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
import { commonText, linkActionsText as text, linksText, peopleText } from '../messages';
import { copyAddress, dismissCopied } from './copyAddress';
import { sharingQuery } from './grants';
import { describeAudience, itemLinksQuery, linkPolicyQuery, mainLink, opensItem } from './itemLink';
import { createLink, CreateLinkDialog, EditLinkDialog } from './LinkDialog';
import { describeLinks } from './SharingMarks';
import type { Target } from './target';

type Link = Schemas['Link'];

const KEYS = ['links'];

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
  toast(text.turnedOff, { action: { label: commonText.undo, onSelect: undo } });
}

/** Says that a link opens the item, although the user's choice here does not. */
function OtherLinks({ target }: { target: Target }) {
  // Under `links`, so that a change to a link refreshes it.
  const queryKey = ['links', 'reach', target.id];
  const query = useQuery({ ...sharingQuery(target), queryKey, gcTime: 0 });
  const readers = describeLinks(query.data?.outside_access);
  return (
    readers && (
      <p className="notice notice-warning small">
        {readers} {peopleText.otherLinks}
      </p>
    )
  );
}

interface Props {
  target: Target;
  canLink: boolean;
  onShowAll: () => void;
}

function Choice(props: Props & { links: Link[]; policy: Schemas['LinkPolicy'] }) {
  const { target, canLink, onShowAll, links, policy } = props;
  const dialogs = useDialogs();
  const link = mainLink(links, useMe().id);
  const active = links.filter(opensItem);
  const copy = (one?: Link) => void copyAddress(target, one, dialogs);
  const isSaved = active.length > 0;
  const [isOpen, setOpen] = useOptimisticValue(isSaved, KEYS, async (opens) => {
    if (!opens) return turnOff(active);
    // The server gives the link the longest lifetime that the policy allows.
    if (!policy.password_required) return copy(await createLink(target, { link_type: 'DOWNLOAD' }));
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
  const edit = (one: Link) =>
    dialogs.open((onClose) => <EditLinkDialog link={one} {...{ policy, onClose }} />);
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
          {describeAudience(link)} {!isOpen && refusal}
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
      {!link && !isSaving && <OtherLinks target={target} />}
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
