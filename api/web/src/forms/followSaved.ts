// Keeps the fields that the user has not edited equal to what the server has saved.

import { type RefObject, useLayoutEffect, useRef } from 'react';

import { splitBytes } from './values';

type Control = HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement;

const contentOf = (form: FormData, name: string) =>
  JSON.stringify([form.getAll(name), form.get(`${name}.unit`)]);

function show(form: HTMLFormElement, name: string, value: unknown): void {
  const find = (key: string) => [...form.querySelectorAll<Control>(`[name="${CSS.escape(key)}"]`)];
  let text = typeof value === 'string' || typeof value === 'number' ? String(value) : '';
  const [unit] = find(`${name}.unit`);
  if (unit) {
    const size = splitBytes(typeof value === 'number' ? value : null);
    text = size.amount;
    unit.value = String(size.unit);
  }
  for (const control of find(name)) {
    if (control instanceof HTMLInputElement && ['checkbox', 'radio'].includes(control.type))
      control.checked = value === true || control.value === value;
    else control.value = text;
  }
}

/**
 * Shows each new value of `saved` in the uncontrolled field of its name, unless that is edited.
 * Returns a function to call with a form that was saved, whose fields then count as unedited.
 */
export function useFollowSaved(element: RefObject<HTMLFormElement | null>, saved: object = {}) {
  const known = useRef(new Map<string, { value: unknown; unedited: string }>());
  useLayoutEffect(() => {
    const form = element.current;
    if (!form) return;
    for (const [name, value] of Object.entries(saved) as [string, unknown][]) {
      const old = known.current.get(name);
      if (old && old.value === value) continue;
      const read = () => contentOf(new FormData(form), name);
      if (old && old.unedited !== read()) {
        old.value = value;
        continue;
      }
      // Also at first: a field whose value was never set would follow its default by itself.
      show(form, name, value);
      known.current.set(name, { value, unedited: read() });
    }
  });
  return (sent: FormData) => {
    for (const [name, field] of known.current) field.unedited = contentOf(sent, name);
  };
}
