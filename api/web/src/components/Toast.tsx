import { CircleAlert, X } from 'lucide-react';
import { useEffect, useState } from 'react';
import { createPortal } from 'react-dom';

import { errorMessage } from '../api/errors';
import { commonText } from '../messages';
import { createStore, useStore } from '../store';
import { Button, IconButton } from './Button';

interface ToastOptions {
  action?: { label: string; onSelect: () => void };
  isError?: boolean;
  /** Stays until it is dismissed. */
  persistent?: boolean;
  /** It takes the place of the toast with the same slot, as progress does. */
  slot?: string;
  onClose?: () => void;
}

interface Toast extends ToastOptions {
  id: number;
  message: string;
}

const VISIBLE_MAX = 3;
const VISIBLE_MS = 8000;
const toasts = createStore<Toast[]>([]);
let lastId = 0;

function show(next: Toast[]): void {
  const closed = toasts.get().filter(({ id }) => !next.some((other) => other.id === id));
  toasts.set(next);
  closed.forEach(({ onClose }) => onClose?.());
}

function dismiss(id: number): void {
  show(toasts.get().filter((other) => other.id !== id));
}

/** Shows a short message, and returns a function that removes it. */
export function toast(message: string, options: ToastOptions = {}): () => void {
  const current = toasts.get();
  const updated = current.find(({ slot }) => slot && slot === options.slot);
  const added = { id: updated?.id ?? ++lastId, message, ...options };
  const others = current.filter((other) => other.message !== message);
  show(
    updated
      ? current.map((other) => (other === updated ? added : other))
      : [...others, added].slice(-VISIBLE_MAX),
  );
  return () => dismiss(added.id);
}

export function toastError(error: unknown): void {
  toast(errorMessage(error), { isError: true });
}

function ToastView({ id, message, action, isError, persistent }: Toast) {
  const [isHeld, setHeld] = useState(false);
  const visibleMs = isError || action ? 2 * VISIBLE_MS : VISIBLE_MS;
  useEffect(() => {
    if (isHeld || persistent) return;
    const timer = setTimeout(() => dismiss(id), visibleMs);
    return () => clearTimeout(timer);
  }, [id, isHeld, visibleMs, persistent]);
  return (
    <div
      className="toast"
      role={isError ? 'alert' : 'status'}
      onPointerEnter={() => setHeld(true)}
      onPointerLeave={() => setHeld(false)}
      onFocus={() => setHeld(true)}
      onBlur={() => setHeld(false)}
    >
      {isError && <CircleAlert size={16} className="danger" aria-hidden />}
      <span className="grow">{message}</span>
      {action && (
        <Button
          variant="ghost"
          className="accent"
          onClick={() => {
            dismiss(id);
            action.onSelect();
          }}
        >
          {action.label}
        </Button>
      )}
      <IconButton icon={X} label={commonText.dismiss} onClick={() => dismiss(id)} />
    </div>
  );
}

/** Returns a ref that keeps an element's height in a CSS property, so that others can avoid it. */
export const publishHeight = (property: string) => (element: HTMLElement) => {
  const { style } = document.body;
  const observer = new ResizeObserver(() =>
    style.setProperty(property, `${element.offsetHeight}px`),
  );
  observer.observe(element);
  return () => {
    observer.disconnect();
    style.removeProperty(property);
  };
};

const trackHeight = publishHeight('--toaster-height');

export function Toaster() {
  return createPortal(
    <section
      ref={trackHeight}
      className="toaster"
      aria-label={commonText.notifications}
      aria-live="polite"
    >
      {useStore(toasts).map((entry) => (
        <ToastView key={entry.id} {...entry} />
      ))}
    </section>,
    document.body,
  );
}
