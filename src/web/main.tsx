import { type Query, QueryClient, QueryClientProvider } from '@tanstack/react-query';
import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { Router } from 'wouter';
import { isTemporary, uiBase } from './api/client.ts';
import { stream } from './api/live.ts';
import { loginWithLink } from './api/session.ts';
import { App } from './layout/app.tsx';
import { guardedNavigation } from './layout/leave-guard.tsx';
import { currentAddressOf } from './layout/old-links.ts';
import './styles/index.css';

const old = currentAddressOf(location.hash);
if (old !== null) history.replaceState(null, '', new URL(old, uiBase));

const queries = new QueryClient({
  defaultOptions: {
    queries: {
      // Displayed data doesn't expire, because events report its changes.
      staleTime: Number.POSITIVE_INFINITY,
      // How long responses are stored that are no longer displayed, so that the user can return to a page without waiting.
      gcTime: 60_000,
      refetchOnWindowFocus: false,
      retry: (failures, error) => failures < 2 && isTemporary(error),
    },
  },
});

await loginWithLink();
stream.start();
stream.watchConnection(() => {
  if (stream.connection().state !== 'live') return;
  // Repeats requests that failed while no server was available. They would otherwise not be repeated, because no event
  // announces new data for them.
  const predicate = ({ state }: Query): boolean => state.status === 'error' && isTemporary(state.error);
  queries.refetchQueries({ predicate }).catch(() => undefined);
});

const root = document.getElementById('root');
if (root === null) throw new Error('index.html has no #root');
createRoot(root).render(
  <StrictMode>
    <QueryClientProvider client={queries}>
      <Router base={uiBase.pathname.replace(/\/$/, '')} aroundNav={guardedNavigation}>
        <App />
      </Router>
    </QueryClientProvider>
  </StrictMode>,
);
