import type { ReactNode } from 'react';

/** SVG icons on a 16 px grid, with 1.5 px lines in the text colour. */
const drawings = {
  brand: <path d="M3 12.5h10M4.5 12.5V7a3.5 3.5 0 0 1 7 0v5.5M8 3.5V2M7 14.5h2" />,
  jobs: <path d="M2.5 4h.1M2.5 8h.1M2.5 12h.1M5.5 4h8M5.5 8h8M5.5 12h8" />,
  problems: <path d="M5.5 2h5L14 5.5v5L10.5 14h-5L2 10.5v-5zM8 5v3.5M8 11v.1" />,
  runs: <path d="M2 13.5h12M3.5 11V8M6.5 11V4M9.5 11V6.5M12.5 11V9" />,
  schedule: <path d="M2.5 4h11v9.5h-11zM2.5 7.5h11M5.5 2.5V5M10.5 2.5V5" />,
  nodes: (
    <>
      <rect x="2" y="2.5" width="12" height="4.5" rx="1" />
      <rect x="2" y="9" width="12" height="4.5" rx="1" />
      <path d="M4.5 4.75h.1M4.5 11.25h.1" />
    </>
  ),
  search: (
    <>
      <circle cx="7" cy="7" r="4.5" />
      <path d="M10.5 10.5L14 14" />
    </>
  ),
  theme: (
    <>
      <circle cx="8" cy="8" r="5.5" />
      <path d="M8 2.5a5.5 5.5 0 0 1 0 11z" fill="currentColor" />
    </>
  ),
  clockChange: (
    <>
      <path d="M2 10a5.5 5.5 0 0 1 10.5-2.3M13 4v4H9" />
      <circle cx="7.5" cy="12" r="1" fill="currentColor" stroke="none" />
    </>
  ),
  down: <path d="M4.5 6.5L8 10l3.5-3.5" />,
  up: <path d="M4.5 9.5L8 6l3.5 3.5" />,
  left: <path d="M9.5 4.5L6 8l3.5 3.5" />,
  right: <path d="M6.5 4.5L10 8l-3.5 3.5" />,
  undo: <path d="M5.5 3L2.5 6l3 3M2.5 6h7a4 4 0 0 1 0 8H6" />,
  plus: <path d="M8 3v10M3 8h10" />,
  run: <path d="M5 3l8 5-8 5z" />,
  more: <path d="M3.5 8h.1M8 8h.1M12.5 8h.1" strokeWidth="2.5" />,
  download: <path d="M8 2.5v7.5M4.5 7L8 10.5 11.5 7M3 13.5h10" />,
  link: (
    <path d="M6.8 9.2a2.6 2.6 0 0 0 3.7 0l2.2-2.2a2.6 2.6 0 0 0-3.7-3.7l-.7.7M9.2 6.8a2.6 2.6 0 0 0-3.7 0L3.3 9a2.6 2.6 0 0 0 3.7 3.7l.7-.7" />
  ),
  clock: (
    <>
      <circle cx="8" cy="8" r="6" />
      <path d="M8 4.5V8l2.5 1.5" />
    </>
  ),
  crown: <path d="M2.5 12.5h11M3 10l-1-5.5L5.5 7 8 3l2.5 4L14 4.5 13 10z" />,
  help: <path d="M5.5 6a2.5 2.5 0 1 1 3.6 2.2c-.8.4-1.1.9-1.1 1.8M8 12.5v.1" />,
  settings: (
    <>
      <path d="M2 5h6M12 5h2M2 11h2M8 11h6" />
      <circle cx="10" cy="5" r="2" />
      <circle cx="6" cy="11" r="2" />
    </>
  ),
  close: <path d="M4 4l8 8m0-8l-8 8" />,
  running: (
    <>
      <circle cx="8" cy="8" r="6" opacity=".3" />
      <path className="turn" d="M8 2a6 6 0 0 1 6 6" />
      <circle cx="8" cy="8" r="1.5" fill="currentColor" stroke="none" />
    </>
  ),
  succeeded: <path d="M3.5 8.5l3 3 6-7" />,
  repaired: <path d="M13 8a5 5 0 1 1-1.5-3.55M13 2v3.2H9.8" />,
  failed: (
    <>
      <rect x="1.5" y="1.5" width="13" height="13" rx="3.5" fill="currentColor" stroke="none" />
      <path d="M5.5 5.5l5 5m0-5l-5 5" stroke="var(--surface)" />
    </>
  ),
  partly: (
    <>
      <rect x="2" y="2" width="12" height="12" rx="3" />
      <path d="M5.5 5.5l5 5m0-5l-5 5" />
    </>
  ),
  stopped: <rect x="3.5" y="3.5" width="9" height="9" rx="1.5" />,
  lost: (
    <>
      <path d="M8 .8L15.2 8 8 15.2.8 8z" fill="currentColor" stroke="none" />
      <path d="M6.4 6.5a1.6 1.6 0 1 1 2.3 1.5c-.5.3-.7.5-.7 1M8 11.2v.1" stroke="var(--surface)" />
    </>
  ),
  missed: <circle cx="8" cy="8" r="6" strokeDasharray="2.4 2.31" />,
  waiting: <path d="M4 2h8M4 14h8M5 2c0 3.5 6 3.5 6 6s-6 2.5-6 6M11 2c0 3.5-6 3.5-6 6s6 2.5 6 6" />,
  notDone: (
    <path d="M4 2.5h8a1.5 1.5 0 0 1 1.5 1.5v8a1.5 1.5 0 0 1-1.5 1.5H4A1.5 1.5 0 0 1 2.5 12V4A1.5 1.5 0 0 1 4 2.5zM8 5v3.5M8 10.9v.1" />
  ),
  blocked: (
    <>
      <rect x="1.5" y="1.5" width="13" height="13" rx="3.5" strokeDasharray="2.4 2.2" />
      <path d="M6 5h4L6 11h4z" />
    </>
  ),
  skipped: (
    <>
      <path d="M2 10a5.5 5.5 0 0 1 10.5-2.3M13 4v4H9" />
      <circle cx="7.5" cy="12" r="1" fill="currentColor" stroke="none" />
    </>
  ),
  warning: <path d="M8 2L14.5 13.5h-13zM8 6.5V9.5M8 11.5v.1" />,
  paused: <path d="M5.5 4v8M10.5 4v8" />,
  disabled: (
    <>
      <circle cx="8" cy="8" r="5.5" />
      <path d="M4.2 4.2l7.6 7.6" />
    </>
  ),
  person: (
    <>
      <circle cx="8" cy="5.5" r="2.75" />
      <path d="M2.75 13.5a5.25 4 0 0 1 10.5 0" />
    </>
  ),
  twice: (
    <>
      <circle cx="6" cy="8" r="4.25" />
      <circle cx="10" cy="8" r="4.25" />
    </>
  ),
  copy: (
    <path d="M7 5.5h5A1.5 1.5 0 0 1 13.5 7v5a1.5 1.5 0 0 1-1.5 1.5H7A1.5 1.5 0 0 1 5.5 12V7A1.5 1.5 0 0 1 7 5.5zM2.5 10V4A1.5 1.5 0 0 1 4 2.5h6" />
  ),
  fresh: <circle cx="8" cy="8" r="2" />,
  enable: <path d="M4 3v10M7 4l6 4-6 4z" />,
  follow: <path d="M4.5 4L8 7.5 11.5 4M4.5 8.5L8 12l3.5-3.5" />,
  wrap: <path d="M2.5 4h11M2.5 8h9a2.25 2.25 0 0 1 0 4.5H8M9.5 10.5l-2 2 2 2M2.5 12h2" />,
} as const satisfies Record<string, ReactNode>;

export type IconName = keyof typeof drawings;

/** Icons are hidden from screen readers, because there is always a text or label with the same meaning. */
export function Icon({ name }: { readonly name: IconName }) {
  return (
    <svg className="icon" viewBox="0 0 16 16" aria-hidden="true">
      {drawings[name]}
    </svg>
  );
}
