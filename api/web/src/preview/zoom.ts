/** A position in pixels from the centre of the frame. */
export interface Point {
  x: number;
  y: number;
}

/** How a photo is enlarged, and where its centre is. */
export interface View extends Point {
  scale: number;
}

export interface Size {
  width: number;
  height: number;
}

export const FITTED: View = { x: 0, y: 0, scale: 1 };
const SCALE_MAX = 8;

/** Scales by `factor`, and moves the part of the photo that was at `from` to `to`. */
export function transform(view: View, from: Point, to: Point, factor: number): View {
  const scale = Math.min(SCALE_MAX, Math.max(1, view.scale * factor));
  const ratio = scale / view.scale;
  return { scale, x: to.x + (view.x - from.x) * ratio, y: to.y + (view.y - from.y) * ratio };
}

/** Centres the photo along an axis where it fits, and otherwise leaves no gap at the edges. */
export function confine(view: View, photo: Size, frame: Size): View {
  const fit = Math.min(frame.width / photo.width, frame.height / photo.height) || 0;
  const limit = (offset: number, side: keyof Size) => {
    const spare = Math.max(0, (photo[side] * fit * view.scale - frame[side]) / 2) || 0;
    return Math.min(spare, Math.max(-spare, offset));
  };
  return { scale: view.scale, x: limit(view.x, 'width'), y: limit(view.y, 'height') };
}
