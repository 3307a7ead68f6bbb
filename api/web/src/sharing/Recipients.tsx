import './sharing.css';

import { X } from 'lucide-react';

import { IconButton } from '../components/Button';
import type { Choice } from '../forms/Picker';
import { grantsText, sharingText } from '../messages';

/** The people who were picked, each with a button that takes them off the list. */
export function Recipients(props: { chosen: Choice[]; onChange: (chosen: Choice[]) => void }) {
  const { chosen, onChange } = props;
  return (
    <ul className="plain-list recipients" aria-label={grantsText.recipients}>
      {chosen.map(({ id, name, detail }) => (
        <li key={id} title={detail ?? undefined}>
          <span className="truncate">{name}</span>
          <IconButton
            icon={X}
            label={sharingText.removeNamed(name)}
            onClick={() => onChange(chosen.filter((one) => one.id !== id))}
          />
        </li>
      ))}
    </ul>
  );
}
