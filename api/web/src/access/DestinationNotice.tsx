import type { Item, Place } from '../files/items';
import { resourceOf } from '../files/queries';
import { outsideText } from '../messages';
import { OutsideNotice, useOutsideReaders } from '../sharing/SharingMarks';
import { useNewReaders } from './NewReaders';

interface Destination {
  place: Place;
  /** Names the items, as `filesText.subject` does. */
  subject: string;
  /** Absent for a copy, which has no earlier versions. */
  moved?: Item[];
}

function Outsiders({ place, subject, moved }: Destination) {
  const { id } = resourceOf(place);
  const guests = useNewReaders({ id, subject, outsider: outsideText.guests });
  // For a manager, the preview of a move names them already.
  const isNamed = moved && guests?.isComplete;
  return <OutsideNotice id={id} guestHint={isNamed ? undefined : guests?.sentence} />;
}

/** Says who will see what is put into a folder. */
export function DestinationNotice(props: Destination) {
  const { place, moved } = props;
  const hasOutsiders = !!useOutsideReaders(resourceOf(place).id);
  return (
    <>
      {hasOutsiders && <Outsiders {...props} />}
      {moved?.some((item) => item.share_id !== place.shareId) && (
        <p className="notice small">{outsideText.versionsMove}</p>
      )}
    </>
  );
}
