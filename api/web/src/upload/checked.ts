import { confirmOutsiders, uploadAction } from '../access/confirm';
import { offline } from '../api/connection';
import type { Place } from '../files/items';
import { resourceOf } from '../files/queries';
import { filesText } from '../messages';
import { shownOutsiders } from '../sharing/SharingMarks';
import type { Picked } from './pick';
import { uploads } from './uploads';

/**
 * Returns a function that uploads files. It asks first if outsiders can open the destination,
 * unless the screen says so now. Create it before a file dialog covers the screen.
 */
export function uploaderTo(
  place: Place,
  name: string,
  { showsReaders, versionOf }: { showsReaders?: boolean; versionOf?: string } = {},
): (picked: Picked[]) => void {
  const id = versionOf ?? resourceOf(place).id;
  const seen = showsReaders ? shownOutsiders(id) : [];
  return (picked) => {
    if (!picked[0]) return;
    // The queue asks when the connection is back.
    if (offline.get()) return void uploads.add(place, picked, { name, outsiders: seen }, versionOf);
    const action = uploadAction(filesText.subject(picked.length, picked[0].path), name);
    void confirmOutsiders([id], action, seen).then(
      (outsiders) => outsiders && uploads.add(place, picked, { name, outsiders }, versionOf),
    );
  };
}
