import type { Item, Place } from '../files/items';
import { resourceOf } from '../files/queries';
import { outsideText } from '../messages';
import { OutsideNotice } from '../sharing/SharingMarks';

interface Destination {
  place: Place;
  /** Absent for a copy or an upload, which has no earlier versions. */
  moved?: Item[];
}

/** Says who will see what is put into a folder. */
export function DestinationNotice({ place, moved }: Destination) {
  return (
    <>
      <OutsideNotice id={resourceOf(place).id} />
      {moved?.some((item) => item.share_id !== place.shareId) && (
        <p className="notice small">{outsideText.versionsMove}</p>
      )}
    </>
  );
}
