import { useQuery } from '@tanstack/react-query';
import { Link2 } from 'lucide-react';

import { api, type Schemas, unwrap } from '../api/client';
import { Button } from '../components/Button';
import { Checkbox, formText, Select, TextField } from '../components/Field';
import { Loaded } from '../components/States';
import { toast } from '../components/Toast';
import { formatNumber } from '../format';
import { type Dialogs, EditDialog, runAction } from '../forms/Forms';
import { formOptional } from '../forms/values';
import { accountLinksText as text } from '../messages';

const ALL = '/api/v1/admin/account-links';
const ONE = '/api/v1/admin/users/{id}/link';
const refreshes = ['users'];

/** Returns nothing while the tenant has no identity provider. */
export function useAccountLinks() {
  const { data } = useQuery({ queryKey: ['users', 'links'], queryFn: () => unwrap(api.GET(ALL)) });
  return data?.issuers.length ? data : undefined;
}

function IssuerField() {
  const options = useAccountLinks()?.issuers.map((value) => ({ value, label: value })) ?? [];
  return <Select name="issuer" label={text.provider} options={options} />;
}

function describe({ issuer, subject }: Schemas['AccountLink']): string {
  return issuer && subject ? text.linkedTo(subject, issuer) : text.notLinked;
}

function LinkDialog({ id, name, onClose }: { id: string; name: string; onClose: () => void }) {
  const params = { path: { id } };
  const current = useQuery({
    queryKey: ['users', 'links', id],
    queryFn: () => unwrap(api.GET(ONE, { params })),
  });
  const save = async (form: FormData) => {
    const body = { issuer: formText(form, 'issuer'), subject: formOptional(form, 'subject') };
    const link = await unwrap(api.PUT(ONE, { params, body }));
    toast(link.pending_issuer ? text.pendingAt(link.pending_issuer) : describe(link));
  };
  const cancel = () => void runAction(refreshes, api.DELETE(`${ONE}/pending`, { params }));
  return (
    <EditDialog
      title={text.linkOneTitle(name)}
      submitLabel={text.submit}
      {...{ refreshes, onClose }}
      onSubmit={save}
    >
      <Loaded query={current}>
        {(link) => (
          <>
            <p>
              {describe(link)} {link.pending_issuer && text.pendingAt(link.pending_issuer)}
            </p>
            {link.pending_issuer && (
              <div className="row">
                <Button onClick={cancel}>{text.cancelPending}</Button>
              </div>
            )}
          </>
        )}
      </Loaded>
      <IssuerField />
      <TextField name="subject" label={text.subject} hint={text.subjectHint} />
      <p className="notice">{text.passwords}</p>
    </EditDialog>
  );
}

/** Returns the entry for a user's menu. */
export function useLinkItem(id: string, name: string, dialogs: Dialogs) {
  const onSelect = () => dialogs.open((onClose) => <LinkDialog {...{ id, name, onClose }} />);
  return useAccountLinks() !== undefined && { label: text.linkOne, icon: Link2, onSelect };
}

export function LinkAllButton({ dialogs }: { dialogs: Dialogs }) {
  const summary = useAccountLinks();
  if (!summary) return null;
  const { linked, pending, unlinked } = summary;
  const save = async (form: FormData) => {
    const body = { issuer: formText(form, 'issuer'), relink: form.has('relink') };
    const result = await unwrap(api.POST(ALL, { body }));
    toast(text.allDone(formatNumber(result.pending)));
  };
  const open = () =>
    dialogs.open((onClose) => (
      <EditDialog
        title={text.linkAllTitle}
        submitLabel={text.submit}
        {...{ refreshes, onClose }}
        onSubmit={save}
      >
        <p>{text.counts(formatNumber(linked), formatNumber(pending), formatNumber(unlinked))}</p>
        <p>{text.allHint}</p>
        <IssuerField />
        <Checkbox name="relink" label={text.relink} hint={text.relinkHint} />
        <p className="notice">{text.passwords}</p>
      </EditDialog>
    ));
  return (
    <Button icon={Link2} onClick={open}>
      {text.linkAll}
    </Button>
  );
}
