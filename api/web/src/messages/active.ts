// The translation of this page.
import { locale, PSEUDO } from './languages';
import { loadTranslation, type Messages, overlay, pseudo } from './translation';

let translation: Messages | undefined;

/**
 * Must finish before the app is imported, because modules read messages while they load. A
 * top-level await would do the same, but makes Rollup split the first load into dozens of files.
 */
export async function activateLanguage(): Promise<void> {
  translation = await loadTranslation(locale).catch(() => undefined);
  document.documentElement.lang = translation ? locale : 'en';
}

/** Adds the messages of the console and the account pages. Must finish before those load. */
export async function activateConsoleMessages(): Promise<void> {
  if (translation)
    Object.assign(translation, await loadTranslation(locale, 'console').catch(() => ({})));
}

/**
 * Translates one export of the English catalogue in place. `own` has the translations that came
 * with it, by language.
 */
export function translate(name: string, english: object, own: Messages): void {
  const translated = translation && (own[locale] ?? translation[name]);
  const messages = locale === PSEUDO ? pseudo(english) : overlay(english, translated);
  Object.assign(english, messages);
}
