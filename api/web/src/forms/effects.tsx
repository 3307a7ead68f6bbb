// Asks before a form is saved, if the save has effects that the user may not expect.

import { useState } from 'react';

import { UserError } from '../api/errors';
import { Button } from '../components/Button';
import { Dialog } from '../components/Dialog';
import { commonText, formsText } from '../messages';

const NAMES_MAX = 5;

/** A sentence for each effect. Falsy entries are left out. */
export type Effects = (string | false | null | undefined)[];

export type FindEffects = (form: FormData) => Effects | Promise<Effects>;

/** Joins the first few names. */
export function listNames(names: string[]): string {
  return (names.length > NAMES_MAX ? [...names.slice(0, NAMES_MAX), '…'] : names).join(', ');
}

export function EffectList({ effects }: { effects: Effects }) {
  return effects.map(
    (effect) =>
      effect && (
        <p key={effect} className="notice notice-warning wrap-anywhere">
          {effect}
        </p>
      ),
  );
}

interface Question {
  effects: Effects;
  answer: (isConfirmed: boolean) => void;
}

/** `confirm` rejects if the user declines. The form then stays open with its values. */
export function useEffectsQuestion(findEffects: FindEffects | undefined) {
  const [question, setQuestion] = useState<Question>();
  const confirm = async (form: FormData) => {
    const effects = (await findEffects?.(form)) ?? [];
    if (!effects.some(Boolean)) return;
    const isConfirmed = await new Promise<boolean>((answer) => setQuestion({ effects, answer }));
    setQuestion(undefined);
    if (!isConfirmed) throw new UserError(formsText.notSaved);
  };
  const element = question && (
    <Dialog
      title={formsText.beforeSaving}
      onClose={() => question.answer(false)}
      footer={
        <>
          <Button onClick={() => question.answer(false)}>{commonText.cancel}</Button>
          <Button variant="danger" onClick={() => question.answer(true)}>
            {formsText.saveAnyway}
          </Button>
        </>
      }
    >
      <div className="stack">
        <EffectList effects={question.effects} />
      </div>
    </Dialog>
  );
  return { confirm, element };
}
