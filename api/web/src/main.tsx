import './styles/tokens.css';
import './styles/base.css';
import './styles/components.css';

import { QueryClientProvider } from '@tanstack/react-query';
import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';

import { queryClient } from './api/queries';
import { ignoreRepeats } from './components/repeats';
import { watchHistory } from './components/sheets';
import { watchInstallation } from './installed/install';
import { keepAwakeDuringUploads } from './installed/wakeLock';
import { App } from './shell/App';

watchHistory();
watchInstallation();
keepAwakeDuringUploads();
ignoreRepeats();
createRoot(document.getElementById('root') ?? document.body).render(
  <StrictMode>
    <QueryClientProvider client={queryClient}>
      <App />
    </QueryClientProvider>
  </StrictMode>,
);
