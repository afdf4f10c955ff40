/* SPDX-License-Identifier: Apache-2.0 */
/* The mark of the CustomResourceDefinitions that Tripod has installed for APIs of other projects. */
#ifndef API_MACHINERY_TRIPOD_INSTALLED_H
#define API_MACHINERY_TRIPOD_INSTALLED_H

#define INSTALLED_NOTE "tripod.io/installed" /* "REVISION/GENERATION" */

#endif
