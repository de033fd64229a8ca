using System.Buffers.Text;
using System.Net;
using Amazon;
using Amazon.KeyManagementService;
using Amazon.KeyManagementService.Model;
using Amazon.Runtime;
using BleepStore.Storage.Aws;
using BleepStore.Storage.CloudCredentials;

namespace BleepStore.S3.KeyServices;

/// <summary>The endpoint and credentials for AWS KMS.</summary>
/// <param name="EndpointUrl">A custom endpoint, or null for the region's.</param>
internal sealed record AwsKmsAccess(string Region, string? EndpointUrl, AWSCredentials Credentials);

/// <summary>A symmetric key of AWS KMS: https://docs.aws.amazon.com/kms/latest/APIReference/API_Decrypt.html</summary>
/// <param name="keyId">A key ID, alias or ARN.</param>
/// <param name="findAccess">Called at the first use. Throws a <see cref="CloudCredentialsException"/> if a setting is missing.</param>
internal sealed class AwsKms(string keyId, Func<AwsKmsAccess> findAccess) : IKeyService
{
    private AwsKmsAccess? _access;

    public string Name => $"AWS KMS key {keyId}";

    public async Task<string> WrapAsync(byte[] key, KeyContext context, CancellationToken cancellationToken)
    {
        using var plaintext = new MemoryStream(key, 0, key.Length, writable: false, publiclyVisible: true);
        var request = new EncryptRequest
        {
            KeyId = keyId,
            Plaintext = plaintext,
            EncryptionContext = PairsOf(context),
        };
        return Convert.ToBase64String(
            await CallAsync(
                async client => (await client.EncryptAsync(request, cancellationToken)).CiphertextBlob,
                cancellationToken
            )
        );
    }

    public async Task<byte[]> UnwrapAsync(string ciphertext, KeyContext context, CancellationToken cancellationToken)
    {
        if (!Base64.IsValid(ciphertext))
        {
            throw new KeyServiceException($"{Name} cannot unwrap a key that another service has wrapped.")
            {
                IsDenied = true,
            };
        }

        // Without the key ID, KMS would use whichever key the ciphertext names.
        var bytes = Convert.FromBase64String(ciphertext);
        using var blob = new MemoryStream(bytes, 0, bytes.Length, writable: false, publiclyVisible: true);
        var request = new DecryptRequest
        {
            KeyId = keyId,
            CiphertextBlob = blob,
            EncryptionContext = PairsOf(context),
        };
        return await CallAsync(
            async client => (await client.DecryptAsync(request, cancellationToken)).Plaintext,
            cancellationToken
        );
    }

    private static Dictionary<string, string> PairsOf(KeyContext context) =>
        new(StringComparer.Ordinal) { ["bleepstore:store"] = context.StoreId, ["bleepstore:key"] = context.Purpose };

    // Set everything explicitly so that the SDK does not search for defaults.
    private static AmazonKeyManagementServiceClient Connect(AwsKmsAccess access)
    {
        var configuration = new AmazonKeyManagementServiceConfig
        {
            AuthenticationRegion = access.Region,
            DefaultConfigurationMode = DefaultConfigurationMode.Standard,
            IgnoreConfiguredEndpointUrls = true,
            Timeout = IKeyService.RequestTimeout,
            HttpClientFactory = new S3HttpClientFactory(IKeyService.RequestTimeout),
            MaxErrorRetry = 1,
        };
        if (access.EndpointUrl is null)
        {
            configuration.RegionEndpoint = RegionEndpoint.GetBySystemName(access.Region);
        }
        else
        {
            configuration.ServiceURL = access.EndpointUrl;
        }

        return new AmazonKeyManagementServiceClient(access.Credentials, configuration);
    }

    // KMS also reports throttling, expired session credentials and a wrong clock with status 400.
    private static bool IsDenial(AmazonServiceException error) =>
        error.StatusCode is HttpStatusCode.BadRequest or HttpStatusCode.Forbidden
        && error.ErrorCode
            is "DisabledException"
                or "KMSInvalidStateException"
                or "NotFoundException"
                or "AccessDeniedException"
                or "IncorrectKeyException"
                or "InvalidCiphertextException"
                or "InvalidKeyUsageException"
                or "ValidationException"
                or "UnrecognizedClientException"
                or "InvalidClientTokenId"
                or "NotAuthorized";

    private static bool IsRejection(Exception e) =>
        e is AmazonServiceException { StatusCode: HttpStatusCode.BadRequest or HttpStatusCode.Forbidden };

    private async Task<byte[]> CallAsync(
        Func<AmazonKeyManagementServiceClient, Task<MemoryStream?>> call,
        CancellationToken cancellationToken
    )
    {
        try
        {
            using var client = Connect(_access ??= findAccess());
            var result = RotatingAwsKeys.SecretOf(_access.Credentials) is { } keys
                ? await keys.LogInAsync(async _ => await call(client), IsRejection)
                : await call(client);
            return result?.ToArray() ?? throw new InvalidDataException("The response is incomplete.");
        }
        catch (CloudCredentialsException e)
        {
            throw new KeyServiceException($"Failed to use {Name}. {e.Message}", e) { IsDenied = !e.IsTransient };
        }
        catch (AmazonServiceException e) when (IsDenial(e))
        {
            var advice = e.ErrorCode switch
            {
                "NotFoundException" or "ValidationException" => "Check the key and the region",
                "IncorrectKeyException" or "InvalidCiphertextException" => "It is not the key that wrapped this key",
                "UnrecognizedClientException" or "InvalidClientTokenId" => "Check the credentials",
                _ => "Check the key's state and its policy",
            };
            throw new KeyServiceException($"The use of {Name} was denied with {e.ErrorCode}. {advice}. {e.Message}", e)
            {
                IsDenied = true,
            };
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            // The SDK passes on the exceptions of its transport and parser.
            var reason = e is AmazonServiceException { ErrorCode: { } code }
                ? $"{code}. {e.Message}"
                : e.GetBaseException().Message;
            throw new KeyServiceException(
                $"Failed to use {Name} at {_access?.EndpointUrl ?? _access?.Region}: {reason}",
                e
            );
        }
    }
}
