// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const carriedText = {
  title: 'Übernommene Einschränkungen',
  description:
    'Diese Elemente haben die Einschränkungen eines anderen Elements erhalten. Manche Mitglieder sehen sie daher eventuell nicht.',
  selection: 'Auswahl',
  path: 'Pfad',
  reason: 'Grund',
  from: 'Von',
  since: 'Seit',
  hasOtherEntries: 'Eventuell weitere Einträge',
  cannotRelease:
    'Wenn Sie ein Element nicht auswählen können, bitten Sie einen Verwalter des Teamordners, die Einschränkung aufzuheben.',
  selectGuesses: 'Alle Vermutungen auswählen',
  noGuesses: 'Es gibt keine Vermutungen, die Sie gemeinsam aufheben können.',
  release: 'Aufheben…',
  releaseSubmit: 'Aufheben',
  releaseTitle: (count: number) =>
    `Einschränkungen für ${plural(count, 'Element', 'Elemente')} aufheben?`,
  releaseHint:
    'Jedes Element erhält die Berechtigungen seines Ordners. Wer diesen Ordner lesen kann, kann dann auch das Element lesen.',
  otherEntriesWarning: (count: number) =>
    `Eventuell gibt es für ${plural(count, 'Element', 'Elemente')} auch Berechtigungseinträge anderer Herkunft. Diese werden ebenfalls entfernt.`,
  released: (count: number) =>
    `Einschränkungen für ${plural(count, 'Element', 'Elemente')} aufgehoben.`,
  reasons: {
    content: 'Gleicher Inhalt',
    backup: 'Sicherung, temporäre Datei oder Konfliktkopie',
    path: 'Unter demselben Pfad gespeichert',
    temporary: 'Rest eines unvollständigen Speicherns',
    guess: 'Vermutung einer früheren ScaiDrive-Version',
    unknown: 'Anderer Grund',
  },
};
