export const DAY_MS = 86_400_000;
export const reminderText = 'Your trial ends tomorrow. Add a payment method to keep your projects.';
export const plansPath = '/v1/jobs/remind/planned-runs';

const placeholder = (name: string): string => `\${param.${name}}`;

export const jobCalling = (url: string) => ({
  name: 'remind',
  schedule: '@manually',
  params: [{ name: 'key' }, { name: 'text' }],
  retries: 8,
  retry: { interval: '10s', backoff: 2 },
  executor: 'http',
  executor_config: {
    method: 'POST',
    url: `${url}/${placeholder('key')}`,
    body: `{"text":"${placeholder('text')}"}`,
    expectCode: '200',
  },
});

export const timeText = (atMs: number): string => new Date(atMs).toISOString();

export function planRequest(key: string, atMs: number) {
  const body = JSON.stringify({ at: timeText(atMs), params: { key, text: reminderText } });
  return { method: 'POST', path: plansPath, body, key, status: 201 } as const;
}

export function listRequest(keys: readonly string[], atMs: number) {
  const runs = keys.map((key) => ({ key, at: timeText(atMs), params: { key, text: reminderText } }));
  return { method: 'PUT', path: `${plansPath}?create`, body: JSON.stringify({ runs }), status: 200 } as const;
}

const goldenRatio = 0.618_033_988_7;

/** Returns a number from 0 to 1. Those of successive indexes are spread evenly, in no order. */
export const scattered = (index: number): number => (index * goldenRatio) % 1;

/** Returns a time in the 30 days that begin three hours from now. `share` is a number from 0 to 1. */
export const withinMonthMs = (nowMs: number, share: number): number =>
  nowMs + DAY_MS / 8 + Math.floor(share * 30 * DAY_MS);
