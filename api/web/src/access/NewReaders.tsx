// Names those who can open a folder, for actions that have no preview with names.

import { useQuery } from '@tanstack/react-query';

import { useName } from '../api/names';
import { accessText as text, filesText, outsideText } from '../messages';
import { listNames } from './outcomes';
import { readersQuery } from './readers';

const NAMES_MAX = 10;

interface Props {
  /** The folder, share or file that gets the content. */
  id: string;
  subject: string;
  /** The sentence of an `Outsider`. Without one, all who can open it are meant. */
  outsider?: string;
}

export function NewReaders({ id, subject, outsider }: Props) {
  const isLink = !!outsider && outsider !== outsideText.guests;
  const { data, isLoading } = useQuery({ ...readersQuery(id), enabled: !isLink });
  const found = useName(id);
  if (isLoading || found === undefined) return <p className="small muted">{text.checking}</p>;
  const place = found ?? filesText.folder;
  const readers = data?.filter((one) => !outsider || one.hasGuests) ?? [];
  const describe = (): [who: string, count: number] => {
    if (outsider === outsideText.openLink) return [text.anyoneWithLink(place), 1];
    if (isLink) return [text.restrictedLinkTo(place), 1];
    // The server names guests only to managers, and not those in a group.
    if (outsider && (readers.length === 0 || readers.some((one) => !one.isUser)))
      return [text.guestsOf(place), 2];
    if (readers.length === 0) return [text.readersOf(place), 1];
    const names = readers.map(({ name, isUser, hasGuests }) =>
      isUser && hasGuests ? text.guestNamed(name) : name,
    );
    return [listNames(names, NAMES_MAX), names.length];
  };
  return <Warning>{text.will(...describe(), text.verbs.open, subject)}</Warning>;
}

export function Warning({ children }: { children: string }) {
  return <p className="notice notice-warning wrap-anywhere">{children}</p>;
}
