import '../styles/tokens.css';
import '../styles/base.css';
import '../styles/components.css';
import '../shell/shell.css';
import '../forms/forms.css';
import './desktop.css';

import { QueryClientProvider } from '@tanstack/react-query';
import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';

import { queryClient } from '../api/queries';
import { Toaster } from '../components/Toast';
import { ignoreRepeats } from '../components/repeats';
import { App } from './App';
import { startSession } from './process';

await startSession();

ignoreRepeats();
createRoot(document.getElementById('root') ?? document.body).render(
  <StrictMode>
    <QueryClientProvider client={queryClient}>
      <App />
      <Toaster />
    </QueryClientProvider>
  </StrictMode>,
);
