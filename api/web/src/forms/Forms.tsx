import './forms.css';

import { useMutation } from '@tanstack/react-query';
import { Ellipsis } from 'lucide-react';
import { type ComponentProps, type ReactNode, useId, useRef, useState } from 'react';

import { ApiError, errorMessage, UserError } from '../api/errors';
import { invalidate } from '../api/queries';
import { Button, IconButton } from '../components/Button';
import { FormDialog } from '../components/Dialog';
import { Menu, type MenuEntry } from '../components/Menu';
import { toast, toastError } from '../components/Toast';
import { formatBytes } from '../format';
import { commonText, formsText } from '../messages';
import { type FindEffects, useEffectsQuestion } from './effects';
import { useFollowSaved } from './followSaved';
import { formBytes } from './values';

/** Refetches the queries whose keys start with one of `keys`. */
export async function refresh(keys: string[]): Promise<void> {
  await Promise.all(keys.map((key) => invalidate([key])));
}

/** Runs a change that has no form: refreshes `keys` afterwards, and shows a failure as a toast. */
export function runAction<T>(keys: string[], change: Promise<T>, then?: (result: T) => void) {
  return change.then(then, toastError).then(() => refresh(keys));
}

/** Shows a new value at once, and the old one again if saving fails. */
export function useOptimisticValue<T>(
  saved: T,
  keys: string[],
  save: (value: T) => Promise<unknown>,
) {
  const [pending, setPending] = useState<{ value: T }>();
  const set = (value: T) => {
    const change = { value };
    setPending(change);
    void runAction(keys, save(value)).then(() =>
      setPending((now) => (now === change ? undefined : now)),
    );
  };
  return [pending ? pending.value : saved, set] as const;
}

/** The server states the range of a size in bytes, which is not the field's unit. */
function explainSize(form: FormData, name: string, reason: string): string | undefined {
  const range = form.has(`${name}.unit`) && /between (\d+) and (\d+)/.exec(reason);
  if (!range) return undefined;
  const [min, max] = [Number(range[1]), Number(range[2])];
  return (formBytes(form, name) ?? 0) < min
    ? formsText.atLeast(formatBytes(min))
    : formsText.atMost(formatBytes(max));
}

/** Names a form's fields by their labels in a validation error, and focuses the one it is about. */
function blameField(error: unknown, fields: HTMLElement | null, form: FormData): unknown {
  if (!(error instanceof ApiError) || error.code !== 'VALIDATION') return error;
  const find = (name: string) =>
    fields?.querySelector<HTMLInputElement>(`[name="${CSS.escape(name)}"]`);
  const message = errorMessage(error).replace(/\b[a-z]+(?:_[a-z]+)+\b/gi, (name) => {
    const label = find(name.toLowerCase())?.labels?.[0]?.textContent;
    return label ? formsText.quoted(label) : name;
  });
  const detail = error.body?.detail;
  const name = Array.isArray(detail) && detail[0]?.loc.findLast((key) => typeof key === 'string');
  const input = name ? find(name) : null;
  const label = input?.labels?.[0]?.textContent;
  if (!input || !label) return new UserError(message);
  input.closest('details')?.setAttribute('open', '');
  input.focus();
  const size = Array.isArray(detail) ? explainSize(form, input.name, detail[0]?.msg ?? '') : null;
  return new UserError(formsText.fieldError(label, size ?? message));
}

type Submit = (form: FormData) => Promise<unknown>;

function useSubmit(onSubmit: Submit, refreshes: string[], effects?: FindEffects) {
  const fields = useRef<HTMLDivElement>(null);
  const question = useEffectsQuestion(effects);
  const submit = async (form: FormData) => {
    await question.confirm(form);
    try {
      await onSubmit(form);
    } catch (error) {
      throw blameField(error, fields.current, form);
    } finally {
      // Some forms send several requests, so a failure may have changed something too.
      void refresh(refreshes);
    }
  };
  return { fields, submit, question: question.element };
}

interface EditDialogProps extends Omit<ComponentProps<typeof FormDialog>, 'submitLabel'> {
  submitLabel?: string;
  refreshes: string[];
  /** The user must confirm these before the form is saved. */
  effects?: FindEffects;
}

/** A `FormDialog` whose fields are named as in the API. */
export function EditDialog(props: EditDialogProps) {
  const { submitLabel = commonText.save, refreshes, effects, onSubmit, ...rest } = props;
  const { children, ...dialog } = rest;
  const { fields, submit, question } = useSubmit(onSubmit, refreshes, effects);
  return (
    <FormDialog {...dialog} submitLabel={submitLabel} onSubmit={submit}>
      <div className="stack" ref={fields}>
        {children}
      </div>
      {question}
    </FormDialog>
  );
}

interface InlineFormProps {
  submitLabel?: string;
  successMessage?: string;
  /** Empties the fields after a success. */
  resets?: boolean;
  /** The server's values by field name. Fields that the user has not edited follow them. */
  saved?: object;
  refreshes: string[];
  effects?: FindEffects;
  onSubmit: Submit;
  children: ReactNode;
}

/** The same as `EditDialog`, as part of a page. */
export function InlineForm(props: InlineFormProps) {
  const { submitLabel = commonText.save, successMessage = formsText.saved } = props;
  const { fields, submit, question } = useSubmit(props.onSubmit, props.refreshes, props.effects);
  const element = useRef<HTMLFormElement>(null);
  const markSaved = useFollowSaved(element, props.saved);
  const saving = useMutation({
    mutationFn: submit,
    onSuccess: (_, form) => markSaved(form),
  });
  return (
    <form
      ref={element}
      className="stack"
      onSubmit={(event) => {
        event.preventDefault();
        const form = event.currentTarget;
        const onSuccess = () => {
          toast(successMessage);
          if (props.resets) form.reset();
        };
        if (!saving.isPending) saving.mutate(new FormData(form), { onSuccess });
      }}
    >
      <div className="stack" ref={fields}>
        {props.children}
      </div>
      {question}
      {saving.isError && (
        <p className="notice notice-danger" role="alert">
          {errorMessage(saving.error)}
        </p>
      )}
      <div className="row">
        <Button type="submit" variant="primary" busy={saving.isPending}>
          {submitLabel}
        </Button>
      </div>
    </form>
  );
}

export interface Confirmation {
  title: string;
  message: string;
  submitLabel: string;
  refreshes: string[];
  onSubmit: () => Promise<unknown>;
}

export interface Dialogs {
  /** Render this once. */
  element: ReactNode;
  open: (render: (onClose: () => void) => ReactNode) => void;
  /** Asks before an action that cannot be undone. */
  confirm: (confirmation: Confirmation) => void;
}

/** Holds the one dialog that a screen has open. A dialog may open its successor. */
export function useDialogs(): Dialogs {
  const [current, setCurrent] = useState<{ element: ReactNode }>();
  const open: Dialogs['open'] = (render) => {
    const next = { element: render(() => setCurrent((now) => (now === next ? undefined : now))) };
    setCurrent(next);
  };
  const confirm = ({ message, ...dialog }: Confirmation) =>
    open((onClose) => (
      <EditDialog danger onClose={onClose} {...dialog}>
        <p>{message}</p>
      </EditDialog>
    ));
  return { element: current?.element, open, confirm };
}

export function RowMenu({ name, items }: { name: string; items: MenuEntry[] }) {
  if (!items.some((item) => item && item !== 'separator')) return null;
  const trigger = <IconButton icon={Ellipsis} label={formsText.actionsFor(name)} />;
  return <Menu trigger={trigger} items={items} />;
}

/** The last column of a table, without its `cell`. */
export const actionsColumn = { header: formsText.actions, hideHeader: true, align: 'end' } as const;

interface SectionProps {
  title: string;
  description?: string;
  actions?: ReactNode;
  /** Draws a border around it. */
  card?: boolean;
  /** 3 inside a dialog. */
  level?: 2 | 3;
  children?: ReactNode;
}

export function Section({ title, description, actions, card, level = 2, children }: SectionProps) {
  const Heading = `h${level}` as const;
  const id = useId();
  return (
    <section className={card ? 'section card' : 'section'} aria-labelledby={id}>
      <div className="row wrap">
        <div className="section-title">
          <Heading id={id}>{title}</Heading>
          {description && <p className="small muted">{description}</p>}
        </div>
        {actions}
      </div>
      {children}
    </section>
  );
}

/** Labelled values, side by side. */
export function Facts({ facts }: { facts: [label: string, value: ReactNode][] }) {
  return (
    <dl className="figures">
      {facts.map(([label, value]) => (
        <div key={label}>
          <dt className="small muted">{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
