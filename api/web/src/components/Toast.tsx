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
}

interface Toast extends ToastOptions {
  id: number;
  message: string;
}

const VISIBLE_MAX = 3;
const VISIBLE_MS = 8000;
const toasts = createStore<Toast[]>([]);
let lastId = 0;

function dismiss(id: number): void {
  toasts.set(toasts.get().filter((other) => other.id !== id));
}

/** Shows a short message, and returns a function that removes it. */
export function toast(message: string, options: ToastOptions = {}): () => void {
  const id = ++lastId;
  const others = toasts.get().filter((other) => other.message !== message);
  toasts.set([...others, { id, message, ...options }].slice(-VISIBLE_MAX));
  return () => dismiss(id);
}

export function toastError(error: unknown): void {
  toast(errorMessage(error), { isError: true });
}

function ToastView({ id, message, action, isError, persistent }: Toast) {
  const [isHeld, setHeld] = useState(false);
  useEffect(() => {
    if (isHeld || persistent) return;
    const timer = setTimeout(() => dismiss(id), isError ? 2 * VISIBLE_MS : VISIBLE_MS);
    return () => clearTimeout(timer);
  }, [id, isHeld, isError, persistent]);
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
