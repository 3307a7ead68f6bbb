// Model-translated from ../en, and not reviewed by a native speaker.
import { plural } from './plural';

export const detailsText = {
  type: 'Type',
  created: 'Création',
  kinds: {
    document: 'Document',
    sheet: 'Feuille de calcul',
    slides: 'Présentation',
    pdf: 'PDF',
    image: 'Image',
    audio: 'Audio',
    video: 'Vidéo',
    archive: 'Archive',
    code: 'Code source',
    other: 'Fichier',
  },
  nothingSelected: 'Aucune sélection',
  nothingSelectedHint: 'Sélectionnez un fichier ou un dossier pour voir ses détails.',
  filesSize: (size: string) => `${size}, hors dossiers`,
  contents: 'Contient',
  counts: (files: number, folders: number) =>
    `${plural(files, 'fichier', 'fichiers')}, ${plural(folders, 'dossier', 'dossiers')}`,
  counting: 'Calcul…',
  attributes: 'Attributs',
  tags: 'Étiquettes',
  addTag: 'Ajouter une étiquette',
  removeTag: (tag: string) => `Retirer l’étiquette «\u00a0${tag}\u00a0»`,

  noActivity: 'Aucune activité récente.',
  olderActivity: 'Voir l’activité antérieure',
  automatic: 'Automatique',
  viaAssistant: (name: string) => `via ${name}`,
  events: {
    created: (name: string) => `Ajout de «\u00a0${name}\u00a0»`,
    updated: (name: string) => `Modification de «\u00a0${name}\u00a0»`,
    deleted: (name: string) => `Suppression de «\u00a0${name}\u00a0»`,
    restored: (name: string) => `Restauration de «\u00a0${name}\u00a0»`,
    permissions: (name: string) => `Accès à «\u00a0${name}\u00a0» modifié`,
    renamed: (name: string) => `«\u00a0${name}\u00a0» renommé`,
    renamedFrom: (old: string, name: string) =>
      `«\u00a0${old}\u00a0» renommé en «\u00a0${name}\u00a0»`,
    moved: (name: string) => `Déplacement de «\u00a0${name}\u00a0»`,
    movedTo: (name: string, to: string) =>
      `Déplacement de «\u00a0${name}\u00a0» vers «\u00a0${to}\u00a0»`,
    movedBetween: (name: string, from: string, to: string) =>
      `Déplacement de «\u00a0${name}\u00a0» depuis «\u00a0${from}\u00a0» vers ` +
      `«\u00a0${to}\u00a0»`,
  },

  version: (number: number) => `Version ${number}`,
  current: 'Actuelle',
  restore: 'Restaurer cette version',
  versionRestored: (number: number) => `Version ${number} restaurée comme version la plus récente.`,
  deleteVersion: (number: number) => `Supprimer la version ${number}\u00a0?`,
  deleteVersionWarning: 'Cette action est irréversible. Les autres versions sont conservées.',

  access: 'Accès',
  yourAccess: 'Vos autorisations',
  allowed: 'Autorisé',
  notAllowed: 'Non autorisé',
  permissions: {
    READ: 'Consulter et télécharger',
    WRITE: 'Modifier et renommer',
    DELETE: 'Déplacer et supprimer',
    CREATE: 'Ajouter fichiers et dossiers',
    SHARE: 'Créer des liens',
    MANAGE_PERMISSIONS: 'Modifier les autorisations',
  },
  manageAccess: 'Gérer l’accès',
  copyAddress: 'Copier l’adresse',
  addressCopied: 'Adresse copiée. Elle fonctionne pour les personnes ayant déjà accès.',
};
