import './forms.css';

import { Copy } from 'lucide-react';
import type { ComponentProps } from 'react';

import { Button } from '../components/Button';
import { Field, TextField } from '../components/Field';
import { toast } from '../components/Toast';
import { commonText, formsText } from '../messages';
import { BYTES_PER_UNIT, splitBytes } from './values';

/** Turns a catalogue entry into the options of a `Select`. */
export function optionsOf(labels: Record<string, string>) {
  return Object.entries(labels).map(([value, label]) => ({ value, label }));
}

/** Returns the label of a value that the server may add to, or else the value as words. */
export function labelOf(labels: Record<string, string>, value: string): string {
  const words = value.replace(/[._]/g, ' ');
  return labels[value] ?? words.charAt(0).toUpperCase() + words.slice(1);
}

interface NumberFieldProps extends Omit<ComponentProps<typeof TextField>, 'defaultValue'> {
  defaultValue?: number | null;
}

export function NumberField({ defaultValue, ...field }: NumberFieldProps) {
  return <TextField type="number" min={1} defaultValue={defaultValue ?? ''} {...field} />;
}

interface BytesFieldProps {
  placeholder?: string;
  label: string;
  name: string;
  defaultValue?: number | null;
  hint?: string;
  required?: boolean;
}

/** A number with a unit. Read it with `formBytes`. */
export function BytesField(props: BytesFieldProps) {
  const { label, name, defaultValue, hint, required, placeholder = formsText.noLimit } = props;
  const { amount, unit } = splitBytes(defaultValue);
  return (
    <Field label={label} hint={hint}>
      {(control) => (
        <div className="row">
          <input
            {...control}
            type="number"
            min={0}
            step="any"
            name={name}
            defaultValue={amount}
            required={required}
            placeholder={required ? undefined : placeholder}
          />
          <input type="hidden" name={`${name}.exact`} value={defaultValue ?? ''} />
          <select
            className="input unit"
            name={`${name}.unit`}
            defaultValue={unit}
            aria-label={formsText.unitOf(label)}
          >
            {BYTES_PER_UNIT.map((size, at) => (
              <option key={size} value={at}>
                {commonText.byteUnits[at]}
              </option>
            ))}
          </select>
        </div>
      )}
    </Field>
  );
}

/** Browsers offer `navigator.clipboard` only over HTTPS and on localhost. */
function copyWithCommand(text: string): boolean {
  const write = (event: ClipboardEvent) => {
    event.clipboardData?.setData('text/plain', text);
    event.preventDefault();
  };
  document.addEventListener('copy', write);
  const isCopied = document.execCommand('copy');
  document.removeEventListener('copy', write);
  return isCopied;
}

/** Returns whether the browser has copied the text. */
export async function writeClipboard(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    return copyWithCommand(text);
  }
}

export async function copyText(text: string): Promise<void> {
  if (await writeClipboard(text)) toast(formsText.copied);
  else toast(formsText.copyFailed, { isError: true });
}

interface CopyFieldProps {
  label: string;
  value: string;
  hint?: string;
  /** Shows the value on this many lines. */
  rows?: number;
}

export function CopyField({ label, value, hint, rows }: CopyFieldProps) {
  const Input = rows ? 'textarea' : 'input';
  return (
    <Field label={label} hint={hint}>
      {(control) => (
        <div className="copy-field">
          <Input {...control} readOnly rows={rows} value={value} />
          <Button
            icon={Copy}
            aria-label={formsText.copyOf(label)}
            onClick={() => void copyText(value)}
          >
            {formsText.copy}
          </Button>
        </div>
      )}
    </Field>
  );
}
