// Model-translated from ../en, and not reviewed by a native speaker.
export const checklistText = {
  companyTitle: 'Configura tu empresa',
  userTitle: 'Te damos la bienvenida',
  progress: (done: number, total: number) => `Progreso: ${done} de ${total}`,
  done: 'Hecho',
  hide: 'Ocultar',
  hidden: 'La lista sigue en el menú de la cuenta.',
  unchecked: 'No se pudo comprobar este paso.',
  useDirectory: 'Usar un directorio',
  signInHint: 'A partir de ahora iniciarás sesión con esta dirección. Tu contraseña no cambia.',
  steps: {
    profile: {
      title: 'Indica tu nombre y dirección',
      hint: 'Los correos de bienvenida llevan tu nombre y las respuestas llegan a tu dirección.',
      action: 'Escribir tus datos',
    },
    company: {
      title: 'Pon nombre a tu empresa',
      hint: 'Su nombre, logotipo y color aparecen en la app y en los correos.',
      action: 'Escribir un nombre',
    },
    mail: {
      title: 'Configura el correo y envía una prueba',
      hint: 'Hace falta para las invitaciones y los códigos de los invitados.',
      action: 'Configurar correo',
    },
    people: {
      title: 'Añade a tus colegas',
      hint: 'Por dirección, desde un archivo CSV o desde LDAP.',
      action: 'Añadir personas',
    },
    teamFolder: {
      title: 'Crea una carpeta de equipo',
      hint: 'Sus miembros trabajan en los mismos archivos.',
      action: 'Crear carpeta',
    },
    backup: {
      title: 'Programa una copia de seguridad',
      hint: 'Guarda una copia en otra unidad o en S3.',
      action: 'Elegir destino',
    },
    app: {
      title: 'Instala la app',
      hint: 'Usa tus archivos desde tu equipo o teléfono.',
      action: 'Obtener la app',
    },
    file: {
      title: 'Añade tu primer archivo',
      hint: 'Elige archivos o arrástralos a una carpeta.',
      action: 'Subir archivos',
    },
    secondFactor: {
      title: 'Protege tu cuenta',
      hint: 'La verificación en dos pasos añade un código a tu contraseña.',
      action: 'Activar',
    },
  },
};
