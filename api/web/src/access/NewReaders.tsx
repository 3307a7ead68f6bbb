// Names those who can open a folder, for actions that have no preview with names.

import { useQuery } from '@tanstack/react-query';

import { useName } from '../api/names';
import { accessText as text, filesText, outsideText } from '../messages';
import { listNames } from './outcomes';
import { type Readers, readersQuery } from './readers';

const NAMES_MAX = 10;

interface Props {
  /** The folder, share or file that gets the content. */
  id: string;
  subject: string;
  /** The sentence of an `Outsider`. Without one, all who can open it are meant. */
  outsider?: string;
}

/** Returns those who can open the folder `place`, and a count for the verb's plural. */
function describe(place: string, known?: Readers, outsider?: string): [who: string, count: number] {
  if (outsider === outsideText.openLink) return [text.anyoneWithLink(place), 1];
  if (outsider && outsider !== outsideText.guests) return [text.restrictedLinkTo(place), 1];
  const readers = known?.named.filter((one) => !outsider || one.hasGuests) ?? [];
  // The server does not name the guests in a group.
  const shown = readers.filter((one) => !outsider || one.isUser);
  if (shown.length === 0) return outsider ? [text.guestsOf(place), 2] : [text.readersOf(place), 1];
  const names = shown.map(({ name, isUser, hasGuests }) =>
    isUser && hasGuests ? text.guestNamed(name) : name,
  );
  if (known?.isComplete && shown.length === readers.length)
    return [listNames(names, NAMES_MAX), names.length];
  const others = outsider ? text.otherGuestsOf(place) : text.otherReadersOf(place);
  return [listNames([...names.slice(0, NAMES_MAX), others]), 2];
}

/** Returns the warning, once its names are loaded, and whether the user knows of all readers. */
export function useNewReaders({ id, subject, outsider }: Props) {
  const isLink = !!outsider && outsider !== outsideText.guests;
  const { data, isLoading } = useQuery({ ...readersQuery(id), enabled: !isLink });
  const place = useName(id);
  if (isLoading || place === undefined) return undefined;
  const who = describe(place ?? filesText.folder, data, outsider);
  return { sentence: text.will(...who, text.verbs.open, subject), isComplete: !!data?.isComplete };
}

export function NewReaders(props: Props) {
  const warning = useNewReaders(props);
  if (!warning) return <p className="small muted">{text.checking}</p>;
  return <Warning>{warning.sentence}</Warning>;
}

export function Warning({ children }: { children: string }) {
  return <p className="notice notice-warning wrap-anywhere">{children}</p>;
}
