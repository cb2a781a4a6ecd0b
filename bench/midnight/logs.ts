import { logBytes } from './protocol.ts';

const messages: readonly ((number: () => number) => string)[] = [
  (number) => `INFO  billing.invoices: loaded invoice INV-${number()} with ${number() % 40} line items`,
  (number) => `DEBUG db.pool: SELECT id, amount, currency FROM payments WHERE invoice_id = $1 took ${number() % 90} ms`,
  (number) =>
    `INFO  billing.ledger: booked ${number() % 900}.${number() % 100} EUR to account receivables/${number() % 50}`,
  (number) => `INFO  http.client: POST https://tax.example/v2/calculations 200 OK in ${number() % 400} ms`,
  (number) => `DEBUG cache: hit for key customer:settings:${number() % 20}, expires in ${number() % 600} s`,
  (number) => `WARN  billing.mail: the address of contact ${number()} is not confirmed, so no reminder is sent`,
];

/** Returns a log with times, IDs and amounts, which compresses about as well as those of real programs. */
export function sampleLog(seed: number): Buffer {
  let state = seed + 1;
  const number = (): number => {
    state = (state * 48_271) % 2_147_483_647;
    return state % 100_000;
  };
  let atMs = Date.now();
  let text = '';
  while (text.length < logBytes) {
    atMs += number() % 30;
    text += `${new Date(atMs).toISOString()} [worker-${seed % 8}] ${messages[number() % messages.length]?.(number)}\n`;
  }
  return Buffer.from(text.slice(0, logBytes));
}
