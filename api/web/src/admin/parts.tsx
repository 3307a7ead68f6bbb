// Small pieces that several pages of the console use.

import { Plus, SearchX } from 'lucide-react';

import type { Schemas } from '../api/client';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { EmptyState } from '../components/States';
import { CopyField, optionsOf } from '../forms/Fields';
import type { Dialogs } from '../forms/Forms';
import { adminText as text, formsText } from '../messages';

export function AddButton({ label, onClick }: { label: string; onClick: () => void }) {
  return (
    <Button variant="primary" icon={Plus} onClick={onClick}>
      {label}
    </Button>
  );
}

export function NoMatch() {
  return <EmptyState icon={SearchX} title={text.noMatch} hint={text.noMatchHint} />;
}

export function StatusBadge({ status }: { status: Schemas['UserStatus'] }) {
  const tone = status === 'active' ? 'success' : status === 'suspended' ? 'warning' : '';
  return <span className={`badge badge-${tone}`}>{formsText.userStatuses[status]}</span>;
}

export function filterOptions(labels: Record<string, string>) {
  return optionsOf({ '': formsText.all, ...labels });
}

/** Shows a generated password. */
export function showCredentials(dialogs: Dialogs, email: string, password: string): void {
  dialogs.open((onClose) => (
    <Dialog
      title={text.users.credentials}
      onClose={onClose}
      footer={<Button onClick={onClose}>{formsText.done}</Button>}
    >
      <div className="stack">
        <CopyField label={formsText.email} value={email} />
        <CopyField label={text.users.password} value={password} hint={text.users.passwordHint} />
      </div>
    </Dialog>
  ));
}
