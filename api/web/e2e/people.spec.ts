import { button, item } from './support/app';
import { checkScreen, expect, test } from './support/fixtures';
import type { User } from './support/user';

const grant = (owner: User, resource: string, emails: string[]) =>
  owner.api('POST', `/sharing/${resource}/grants`, {
    recipients: emails.map((email) => ({ email })),
    role: 'contributor',
  });

test('a folder’s header shows the people that its viewer may know', async ({
  page,
  newPage,
  createUser,
}) => {
  const ann = await createUser({ name: 'Ann Lee' });
  const bob = await createUser({ name: 'Bob Ray', role: 'tenant_admin' });
  const share = await ann.createShare('Sales');
  await ann.putFiles({ 'Acme/quote.txt': 'price' }, share.id);
  const folder = await ann.item('/Acme', share.id);
  const url = `/files/${share.id}/${folder.id}`;
  await ann.signIn(page, url);
  await expect(item(page, 'quote.txt')).toBeVisible();
  await expect(page.locator('.folder-people')).toHaveCount(0);

  await grant(ann, `share/${share.id}`, [bob.email]);
  await expect(button(page, 'People: Ann Lee, Bob Ray')).toBeVisible();
  const guests = ['cy.fox', 'di.orr', 'ed.poe'].map((name) => `${name}@example.net`);
  await grant(ann, `folder/${folder.id}`, [bob.email, ...guests]);
  const people = page.getByRole('button', { name: /^People: .*, \+1, Guests$/ });
  await expect(people.locator('.avatar')).toHaveText(['AL', 'BR', 'CF', 'DO']);
  await checkScreen(page, 'folder-people');
  await people.click();
  await expect(page.getByRole('dialog')).toContainText('ed.poe@example.net');

  // An administrator's header has only what any member sees.
  const other = await newPage();
  await bob.signIn(other, url);
  await expect(button(other, 'People: Ann Lee, Bob Ray, Guests')).toBeVisible();

  await ann.api('PATCH', `/shares/${share.id}`, { is_public: true });
  await page.goto(`/files/${share.id}`);
  await expect(page.getByRole('button', { name: 'Ann Lee, Bob Ray, Everyone' })).toBeVisible();
});

test('a file that is shared alone offers no folder', async ({ page, user, createUser }) => {
  const owner = await createUser();
  const [file] = await owner.putFiles({ 'Private/alone.txt': '' });
  await grant(owner, `file/${file?.id}`, [user.email]);
  await user.signIn(page, '/shared');
  await item(page, 'alone.txt').click({ button: 'right' });
  await expect(page.getByRole('menuitem', { name: 'Rename for me' })).toBeVisible();
  await expect(page.getByRole('menuitem', { name: 'Show in folder' })).toHaveCount(0);
});
