import { describe, expect, it } from 'vitest';
import { needsBrowser } from './support/browser.ts';
import { startInterface } from './support/interface.ts';

/** The files of the page, with its font, as the browser receives them. */
const maxFileBytes = 293_000;
/** All responses of the API. A page of jobs takes a small part of this, and the whole list far more. */
const maxDataBytes = 300_000;
const jobs = Number(process.env.JOBS ?? 1_000);

interface Transfer {
  readonly name: string;
  readonly transferSize: number;
  readonly decodedBodySize: number;
}

const transfers = `['navigation', 'resource'].flatMap((type) => performance.getEntriesByType(type)).map((one) => one.toJSON())`;

describe('the first load of Jobs', needsBrowser, () => {
  const { node, visit } = startInterface();

  it('transfers few bytes, and only requests a page of the jobs', { timeout: 900_000 }, async () => {
    const job = { schedule: '@manually', executor: 'shell', executor_config: { command: 'true' } };
    const list = Array.from({ length: jobs }, (_, index) => ({ name: `job-${index}`, ...job }));
    const request = {
      method: 'POST',
      path: '/v1/restore',
      headers: { 'content-type': 'multipart/form-data; boundary=part' },
      body: `--part\r\nContent-Disposition: form-data; name="file"; filename="jobs.json"\r\n\r\n${JSON.stringify(list)}\r\n--part--\r\n`,
    };
    expect((await node().request(request, { timeoutMs: 800_000 })).status).toBe(200);
    await visit('/ui/jobs', async (page) => {
      await page.getByRole('link', { name: 'job-0', exact: true }).waitFor();
      await page.getByRole('main').getByText(jobs.toLocaleString('en')).first().waitFor();
      await page.waitForLoadState('networkidle');
      const all = await page.evaluate<readonly Transfer[]>(transfers);
      const data = all.filter(({ name }) => new URL(name).pathname.startsWith('/v1'));
      const files = all.filter((one) => !data.includes(one));
      const fileBytes = files.reduce((sum, one) => sum + one.transferSize, 0);
      const dataBytes = data.reduce((sum, one) => sum + one.decodedBodySize, 0);
      if ('JOBS' in process.env) console.log({ fileBytes, dataBytes, requests: data.map(({ name }) => name) });
      // A file from the cache would count as empty.
      expect(files.filter((one) => one.transferSize === 0)).toEqual([]);
      expect(files.map(({ name }) => name)).toContainEqual(expect.stringMatching(/\.woff2$/));
      expect(fileBytes).toBeLessThanOrEqual(maxFileBytes);
      expect(dataBytes).toBeLessThanOrEqual(maxDataBytes);
      const lists = data.map(({ name }) => new URL(name)).filter(({ pathname }) => pathname === '/v1/jobs');
      expect(lists).not.toEqual([]);
      for (const { searchParams } of lists) expect(Number(searchParams.get('_end') ?? jobs)).toBeLessThanOrEqual(200);
    });
  });
});
