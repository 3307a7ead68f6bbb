// Model-translated from ../en, and not reviewed by a native speaker.
export const checklistText = {
  companyTitle: 'Configurez votre entreprise',
  userTitle: 'Bienvenue',
  progress: (done: number, total: number) => `Progression\u00a0: ${done} sur ${total}`,
  done: 'Terminé',
  hide: 'Masquer',
  hidden: 'La liste reste dans le menu du compte.',
  unchecked: 'Cette étape n’a pas pu être vérifiée.',
  useDirectory: 'Utiliser un annuaire',
  signInHint:
    'Vous vous connecterez désormais avec cette adresse. Votre mot de passe ne change pas.',
  steps: {
    profile: {
      title: 'Indiquer votre nom et votre adresse',
      hint: 'Les e-mails de bienvenue portent votre nom, et les réponses vont à votre adresse.',
      action: 'Saisir vos coordonnées',
    },
    company: {
      title: 'Nommer votre entreprise',
      hint: 'Son nom, son logo et sa couleur figurent dans l’application et les e-mails.',
      action: 'Saisir un nom',
    },
    mail: {
      title: 'Configurer et tester la messagerie',
      hint: 'Les invitations et les codes des invités en dépendent.',
      action: 'Configurer la messagerie',
    },
    people: {
      title: 'Ajouter vos collègues',
      hint: 'Par adresse, depuis un fichier CSV ou depuis LDAP.',
      action: 'Ajouter des personnes',
    },
    teamFolder: {
      title: 'Créer un dossier d’équipe',
      hint: 'Ses membres travaillent sur les mêmes fichiers.',
      action: 'Créer un dossier',
    },
    backup: {
      title: 'Planifier une sauvegarde',
      hint: 'Gardez une copie sur un autre disque ou dans S3.',
      action: 'Choisir une destination',
    },
    app: {
      title: 'Installer l’application',
      hint: 'Utilisez vos fichiers sur ordinateur ou téléphone.',
      action: 'Obtenir l’application',
    },
    file: {
      title: 'Ajouter votre premier fichier',
      hint: 'Choisissez des fichiers ou glissez-les dans un dossier.',
      action: 'Importer des fichiers',
    },
    secondFactor: {
      title: 'Protéger votre compte',
      hint: 'La validation en deux étapes ajoute un code à votre mot de passe.',
      action: 'Activer',
    },
  },
};
