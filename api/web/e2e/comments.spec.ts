import { act, button, choose } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import { dialog, submit } from './support/forms';

test(
  'a thread with a mention, live updates and a link',
  { tag: '@quick' },
  async ({ page, createUser }) => {
    const [ann, bob] = [
      await createUser({ name: 'Ann Lee' }),
      await createUser({ name: 'Bob Ray' }),
    ];
    const { id: share } = await ann.createShare('Team');
    const member = { principal_type: 'user', principal_id: bob.id, role: 'reader' };
    await ann.api('POST', `/shares/${share}/members`, member);
    const [plan] = await ann.putFiles({ 'plan.txt': 'The plan' }, share);
    const path = `/files/${plan?.id}/comments`;
    await ann.signIn(page, `/files/${share}`);

    await act(page, 'plan.txt', 'Details');
    await page.getByRole('tab', { name: 'Comments' }).click();
    const field = page.getByLabel('Add a comment');
    await field.fill('<img src=x> Final, @nobody@example.com? @bo');
    await expect(page.getByRole('option')).toHaveText([`Bob Ray${bob.email}`]);
    await checkScreen(page, 'comments-mention');
    await field.press('Enter');
    await button(page, 'Comment').click();
    const texts = page.locator('.comment-text');
    await expect(texts).toHaveText(['<img src=x> Final, @nobody@example.com? @Bob Ray']);
    await expect(texts.locator('*')).toHaveText(['@Bob Ray']);
    await expect(page.getByText('Not mentioned: nobody@example.com.')).toHaveText(
      /pick a person\.$/,
    );

    const [first] = (await bob.api<{ comments: { id: string }[] }>('GET', path)).comments;
    const body = { text: 'Yes, since Monday.', reply_to: first?.id };
    const reply = (await bob.api<{ comment: { id: string } }>('POST', path, body)).comment;
    await expect(texts.last()).toHaveText(body.text);
    await button(page, 'Resolve').click();
    await expect(button(page, 'Show resolved (1)')).toBeVisible();

    await page.goto(`/open/file/${plan?.id}?comment=${reply.id}`);
    await expect(page.locator('.comment[aria-current]')).toContainText(body.text);
    await checkScreen(page, 'comments-preview');
    await button(page, 'Actions for the comment by Ann Lee').click();
    await choose(page, 'Edit');
    await page.getByLabel('Edit your comment').fill('Is it final?');
    await page.keyboard.press('ControlOrMeta+Enter');
    await expect(texts).toHaveText(['Is it final?', body.text]);
    await button(page, 'Actions for the comment by Ann Lee').click();
    await choose(page, 'Delete');
    await submit(dialog(page, 'Delete this comment?'), 'Delete');
    await expect(page.locator('.comment').first()).toHaveText('This comment was deleted.');
  },
);

test('a long discussion is shown one page at a time', async ({ page, createUser }) => {
  const ann = await createUser({ name: 'Ann Lee' });
  const { id: share } = await ann.createShare('Team');
  const [plan] = await ann.putFiles({ 'plan.txt': 'The plan' }, share);
  const path = `/files/${plan?.id}/comments`;
  const ids: string[] = [];
  for (let number = 0; number < 52; number++) {
    const body = { text: `Note ${number}. ${'word '.repeat(1990)}`, reply_to: ids[0] };
    ids.push((await ann.api<{ comment: { id: string } }>('POST', path, body)).comment.id);
  }
  await ann.signIn(page, `/files/${share}`);
  await page.goto(`/open/file/${plan?.id}?comment=${ids[51]}`);
  const texts = page.locator('.comment-text');
  await expect(texts).toHaveText([/^Note 0\./, /^Note 50\./, /^Note 51\./]);
  await expect(page.locator('.comment[aria-current]')).toContainText('Note 51.');

  await button(page, 'Previous page').click();
  await expect(texts).toHaveCount(50);
  await page.getByLabel('Add a comment').fill('The last word');
  await page.keyboard.press('ControlOrMeta+Enter');
  await expect(texts.last()).toHaveText('The last word');
  await expect(page.getByText('51–53 of 53')).toBeVisible();
});
