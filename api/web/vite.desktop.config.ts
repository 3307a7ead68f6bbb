import react from '@vitejs/plugin-react';
import { defineConfig } from 'vite';

import { alias } from './alias';
import { translateMessages } from './src/messages/plugin';

// The desktop app's local page. It is a build of its own, so it shares no file with the web app.
export default defineConfig({
  root: 'src/desktop',
  plugins: [react(), translateMessages()],
  resolve: { alias },
  cacheDir: '../../.cache/vite',
  build: {
    target: 'es2022',
    outDir: '../../dist/desktop',
    emptyOutDir: true,
    reportCompressedSize: false,
    chunkSizeWarningLimit: 2000,
    assetsInlineLimit: 0,
    rollupOptions: { treeshake: { moduleSideEffects: (id) => !id.includes('/src/messages/') } },
  },
});
